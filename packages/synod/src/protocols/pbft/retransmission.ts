import { present, type NodeId } from '../../core/index.ts'
import { repeatCheckpointVote } from './checkpoints.ts'
import { configurationOf, isNewcomer, isVoter, mayVote } from './configuration.ts'
import type { Entry, Fetch, FetchRequest, Sequence, Status } from './messages.ts'
import { stopWaitingForOthers } from './new-view.ts'
import { isOrdered, repeatVotes } from './ordering.ts'
import { forgetPace, isPrimarySlow } from './pace.ts'
import { followersOf, multicast, tellOthers, writeRecords, type PbftContext } from './pbft-context.ts'
import { primaryOf, quorumOf, weakQuorumOf } from './quorums.ts'
import { repeatReads } from './reads.ts'
import { isLastExecuted } from './reconfiguration.ts'
import { mayHandOn } from './request-bytes.ts'
import { requestOf } from './requests.ts'
import { offerSnapshot } from './snapshots.ts'
import { decidedOf, entryAt, type PbftState } from './state.ts'
import { askForView, startTimer } from './view-change.ts'
import { repeatVouchers } from './vouchers.ts'

// Replaces lost messages and helps replicas that were down. Each replica regularly reports its progress. It gets or
// requests what it lacks, and repeats its messages while it waits (Castro's thesis, §5.2). In normal operation nothing
// is sent twice.

/** How many sequence numbers are repeated at once. The others follow when these are decided. */
const repeated = 16

/** How many requests are fetched at once. */
const fetched = 16

export function onStatusTimer(pbft: PbftContext): void {
  const { state, env, options } = pbft
  writeRecords(pbft)
  const decided = decidedOf(state)
  const { view, stable, changing } = state
  const status: Status = { type: 'status', view, changing: changing !== undefined, decided, stable: stable.sequence }
  for (const id of followersOf(state)) if (id !== env.self) env.sendAhead(id, status)
  handOnRequests(pbft)
  if (changing !== undefined) multicast(pbft, changing)
  const isStuck = decided === state.decidedBefore
  if (isStuck && changing === undefined)
    for (let next = decided + 1; next <= Math.min(decided + repeated, state.lastOrdered); next++)
      repeatVotes(pbft, next)
  // A liar could send one decision in each interval.
  if (isStuck || hasLagged(state)) {
    fetchRequests(pbft)
    fetchDecided(pbft)
    state.fetches++
  }
  stopWaitingForOthers(pbft)
  repeatCheckpointVote(pbft)
  repeatVouchers(pbft)
  repeatReads(pbft)
  watchPrimary(pbft)
  watchPace(pbft, decided - state.decidedBefore)
  watchProgress(pbft)
  state.decidedBefore = decided
  state.claims = {}
  state.answered = []
  state.handedOn = {}
  env.setTimer('status', options.statusInterval, options.statusInterval)
}

/**
 * Repeats its own request to all replicas until it is executed. Forwards those of other members to the primary, which
 * may not have received them.
 */
function handOnRequests(pbft: PbftContext): void {
  const { state, env } = pbft
  const primary = primaryOf(state, state.view)
  for (const [origin, waiting] of Object.entries(state.waiting)) {
    waiting.age++
    // A liar could replace its request before it is handed on, and the primary would seem slow.
    if (++waiting.ageOfOrigin < 2) continue
    if (origin === env.self) tellOthers(pbft, waiting.request)
    else if (primary !== env.self && !isOrdered(state, origin)) env.sendAhead(primary, waiting.request)
  }
}

/**
 * The first of these replicas from the one whose turn it is. Each replica has its turn, whatever liars claim or withhold,
 * so they can only delay the answer.
 */
function turnOf({ state, env }: PbftContext, among: readonly NodeId[]): NodeId | undefined {
  const others = state.replicas.filter((id) => id !== env.self)
  const first = state.fetches % others.length
  return [...others.slice(first), ...others.slice(0, first)].find((id) => among.includes(id))
}

function fetchRequests(pbft: PbftContext): void {
  const { state, env } = pbft
  const still = state.missing.filter((sequence) => missingDigest(pbft, sequence) !== undefined)
  state.missing = still
  const to = turnOf(pbft, state.replicas)
  for (const sequence of still.slice(0, fetched)) {
    const digest = missingDigest(pbft, sequence)
    if (to !== undefined && digest !== undefined) env.sendAhead(to, { type: 'fetchRequest', sequence, digest })
  }
}

function missingDigest({ state }: PbftContext, sequence: Sequence): string | undefined {
  const { committed, proposed } = state.slots[sequence] ?? {}
  const digest = (sequence > decidedOf(state) ? committed : undefined)?.digest ?? proposed?.digest
  return digest !== undefined && requestOf(state, sequence, digest) === undefined ? digest : undefined
}

function fetchDecided(pbft: PbftContext): void {
  const { state, env } = pbft
  const after = decidedOf(state)
  const ahead = Object.entries(state.claims).flatMap(([id, decided]) => (decided > after ? [id] : []))
  const to = turnOf(pbft, ahead)
  if (to !== undefined) env.sendAhead(to, { type: 'fetch', after })
}

/**
 * If f + 1 replicas claim to have decided more, one of them is honest. Then this replica must catch up, and cannot
 * blame the primary.
 */
function isBehind({ state }: PbftContext): boolean {
  const ahead = Object.values(state.claims).filter((decided) => decided > decidedOf(state))
  return ahead.length >= weakQuorumOf(state)
}

/** Whether this replica lacks something that f + 1 had decided at the last status. */
function hasLagged(state: PbftState): boolean {
  return Number.isFinite(state.claimed) && decidedOf(state) < state.claimed
}

/**
 * §4.5.2: a backup runs a timer while it waits for a request. It has forwarded the request to the primary before:
 * otherwise a member could get the primary replaced by not sending it the request. The timer runs for one request at a
 * time, first for the oldest one.
 */
function watchPrimary(pbft: PbftContext): void {
  const { state, env } = pbft
  if (state.changing !== undefined || state.awaited !== undefined || isBehind(pbft)) return
  if (primaryOf(state, state.view) === env.self || !mayVote(state, env.self)) return
  const [oldest] = Object.values(state.waiting).toSorted((a, b) => b.age - a.age)
  const decided = decidedOf(state)
  if (oldest !== undefined && oldest.age >= 2 && !isLastExecuted(state)) {
    const { origin, sequence } = oldest.request.command
    state.awaited = { origin, sequence }
  } else if (decided < state.filled) state.awaited = { decided: decided + 1 }
  else return
  startTimer(pbft)
}

/** A replica that lags, or for which a view ends, measures itself and not the primary. */
function watchPace(pbft: PbftContext, decided: number): void {
  const { state, env } = pbft
  const isMeasured =
    state.changing === undefined && mayVote(state, env.self) && !isBehind(pbft) && !isLastExecuted(state)
  if (!isMeasured) forgetPace(state)
  else if (isPrimarySlow(pbft, decided)) askForView(pbft, state.view + 1)
}

/**
 * A learner has caught up when it has all that an honest replica had executed at the last status, and has verified what a
 * quorum has signed: a request after its snapshot, or the snapshot's checkpoint. An idle cluster decides no such request.
 */
function watchProgress({ state }: PbftContext): void {
  const decided = decidedOf(state)
  const hasVerified = state.log.length > 0 || state.stable.sequence >= decided
  state.caughtUp = !isNewcomer(state) && hasVerified && decided >= state.claimed
  const claims = Object.values(state.claims).toSorted((a, b) => b - a)
  state.claimed = claims[weakQuorumOf(state) - 1] ?? Infinity
}

/** Answers with what the sender lacks, at most once in each interval of this replica's status timer. */
export function onStatus(pbft: PbftContext, message: Status, from: NodeId): void {
  const { state, env } = pbft
  if (isVoter(state, from)) state.claims[from] = message.decided
  hearOfConfiguration(pbft, message, from)
  if (state.answered.includes(from)) return
  state.answered.push(from)
  const { stable, newView } = state
  offerSnapshot(pbft, message, from)
  if (configurationOf(message.view) < state.configuration) {
    const seal = state.seals.find(({ sequence }) => sequence > message.stable)
    if (seal !== undefined) env.send(from, { type: 'stabilized', stable: seal })
    return
  }
  if (message.stable < stable.sequence) env.send(from, { type: 'stabilized', stable })
  const begun = newView?.view ?? 0
  if (newView !== undefined && (message.view < begun || (message.view === begun && message.changing)))
    env.send(from, newView)
}

/** Removed voters follow, and help others to do so, until a quorum of the new ones has come to the change. */
function hearOfConfiguration({ state, env }: PbftContext, { view }: Status, from: NodeId): void {
  if (state.former === undefined || configurationOf(view) < state.configuration) return
  if (isVoter(state, from) && !state.crossed.includes(from)) state.crossed.push(from)
  const own = isVoter(state, env.self) ? 1 : 0
  if (state.crossed.length + own >= quorumOf(state)) state.former = undefined
}

export function onFetch({ state, env, options }: PbftContext, { after }: Fetch, from: NodeId): void {
  if (after < state.compacted) return
  const entries: Entry[] = []
  let bytes = 0
  for (let sequence = after + 1; sequence <= decidedOf(state); sequence++) {
    const { certificate, request } = present(entryAt(state, sequence), 'the log has everything that is decided')
    bytes += request?.command.bytes.length ?? 0
    if (entries.length === entriesMax || (entries.length > 0 && bytes > options.maxMessageBytes)) break
    entries.push({ certificate, request })
  }
  const sent = entries.reduce((sum, { request }) => sum + certificateBytes + (request?.command.bytes.length ?? 0), 0)
  if (entries.length > 0 && mayHandOn(state, from, sent)) env.sendAhead(from, { type: 'entries', entries })
}

/** The receiver checks a quorum's signatures for each entry: too many at once would delay its votes. */
const entriesMax = 64
/** About. */
const certificateBytes = 512

export function onFetchRequest({ state, env }: PbftContext, { sequence, digest }: FetchRequest, from: NodeId): void {
  const request = requestOf(state, sequence, digest)
  if (request !== undefined && mayHandOn(state, from, request.command.bytes.length)) env.sendAhead(from, request)
}

/** Asks the same replica again while this one still lags. Its claim of this interval may not have arrived yet. */
export function fetchMore({ state, env }: PbftContext, from: NodeId): void {
  const after = decidedOf(state)
  if ((state.claims[from] ?? 0) > after || hasLagged(state)) env.sendAhead(from, { type: 'fetch', after })
}
