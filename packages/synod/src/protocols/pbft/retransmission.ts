import { present, type NodeId } from '../../core/index.ts'
import { repeatCheckpointVote } from './checkpoints.ts'
import { configurationOf, isJoining, isVoter, mayVote } from './configuration.ts'
import { forwardDelayedRequests, isOverdue } from './forwarding.ts'
import type { Entry, Fetch, FetchRequest, Sequence, Status } from './messages.ts'
import { stopWaitingForOthers } from './new-view.ts'
import { repeatVotes } from './ordering.ts'
import { forgetPace, isPrimarySlow } from './pace.ts'
import { followersOf, multicast, writeRecords, type PbftContext } from './pbft-context.ts'
import { agePipeline, queueOf } from './pipelining.ts'
import { primaryOf, quorumOf, weakQuorumOf } from './quorums.ts'
import { repeatReads } from './reads.ts'
import { hasConfigurationEnded } from './reconfiguration.ts'
import { tryChargeResponse } from './request-bytes.ts'
import { requestOf } from './requests.ts'
import {
  ageResponses,
  ageSizeAllowance,
  isResponseInTransit,
  rememberLargeResponse,
  resendRequest,
} from './slow-links.ts'
import { offerSnapshot } from './snapshots.ts'
import { decidedOf, entryAt, type Awaited, type PbftState } from './state.ts'
import { noteWantedView, sendStatus, watchSilence } from './suspicion.ts'
import { askForView, onViewChangeTimeout, startTimer } from './view-change.ts'
import { repeatVouchers } from './vouchers.ts'

// Recovers from lost messages, and helps replicas catch up after downtime (§5.2 of Castro's thesis on PBFT).
//
// A timer fires once in each "status interval". The replica then reports its progress to its peers, which respond with
// whatever it is missing. If it has decided nothing since the last interval, it also resends its votes. In normal
// operation nothing is sent twice. The same timer drives the checks on the primary.
//
// A "claim" is the last decided sequence number that a peer reports. It comes without proof, so a number is believed
// only if f + 1 peers (`weakQuorumOf`) claim at least that much. For example, with f = 1 and claims of 900, 42 and 40,
// we believe 42. The 900 may be invented, but two peers claim at least 42, and one of them is honest.
//
// - `state.claims` collects each peer's claim during the current interval.
// - `state.claimed` is the number that we believed at the end of the previous interval, or infinity if fewer than f + 1
//   peers reported.

/** Maximum number of sequence numbers whose votes are resent at once. Later ones follow when these are decided. */
const repeatedVotesMax = 16

/** Maximum number of requests fetched at once. */
const fetchedRequestsMax = 16

/** Maximum number of decisions in a response. The receiver verifies each one, so too many would delay its votes. */
const entriesMax = 64

/** Approximate size of a commit certificate. */
const certificateBytes = 512

/** Called each status interval. Reports progress, resends what may have been lost, and checks on the primary. */
export function onStatusTimer(pbft: PbftContext): void {
  const { state, env, options } = pbft
  // Decisions wait for the next record, to save a disk sync. In an idle cluster none follows, so write them now.
  writeRecords(pbft)
  const decided = decidedOf(state)
  const { changing } = state

  // Report to everyone who follows the log, including learners.
  sendStatus(pbft, followersOf(state))
  forwardDelayedRequests(pbft)
  // During a view change, `changing` is our view-change message. Repeat it until the view starts.
  if (changing !== undefined) multicast(pbft, changing)

  // If nothing was decided in this interval, resend our votes for the next undecided proposals. `lastOrdered` is the
  // sequence number of the primary's latest proposal.
  const isStuck = decided === state.decidedBefore
  if (isStuck && changing === undefined) {
    for (let sequence = decided + 1; sequence <= Math.min(decided + repeatedVotesMax, state.lastOrdered); sequence++)
      repeatVotes(pbft, sequence)
  }

  // Check for lag too: a faulty replica could send one decision per interval, so that we never appear stuck.
  if (isStuck || isBehindLastInterval(state)) {
    fetchRequests(pbft)
    fetchDecided(pbft)
    // Ask the next peer next time.
    state.fetches++
  }

  // A new primary may be waiting for more view-change messages than a quorum. That wait ends with the interval.
  stopWaitingForOthers(pbft)

  // Resend what else may have been lost. A voucher is our signature for a snapshot that we have written.
  repeatCheckpointVote(pbft)
  repeatVouchers(pbft)
  repeatReads(pbft)

  // The primary is suspected if it leaves work undone, is too slow, or (with `fastFailover`) sends nothing at all.
  ageSizeAllowance(pbft)
  watchPrimary(pbft)
  watchPace(pbft, decided - state.decidedBefore)
  watchSilence(pbft)
  updateCaughtUp(pbft)

  // Begin the next interval. In each one, we respond to one status message per peer (`answered`), and send each peer a
  // limited number of bytes (`handedOn`).
  state.decidedBefore = decided
  state.claims = {}
  state.answered = []
  state.handedOn = {}
  // Our large responses in transit and our queued requests count their time in intervals.
  ageResponses(pbft)
  agePipeline(pbft)
  env.setTimer('status', options.statusInterval, options.statusInterval)
}

// Fetching what this replica is missing

/**
 * Picks one of these replicas, in round-robin order. Every replica is eventually asked, so faulty replicas can only
 * delay the response, whatever they claim or withhold.
 */
function choosePeer({ state, env }: PbftContext, among: readonly NodeId[]): NodeId | undefined {
  if (among.length === 0) return undefined
  const others = state.replicas.filter((id) => id !== env.self)
  // `state.fetches` counts the intervals in which this replica has fetched, so each one starts at the next peer.
  const first = state.fetches % others.length
  const rotated = [...others.slice(first), ...others.slice(0, first)]
  return rotated.find((id) => among.includes(id))
}

/** Asks one peer for the requests that have been ordered or committed, but have not arrived here. */
function fetchRequests(pbft: PbftContext): void {
  const { state, env } = pbft
  // `missing` lists the sequence numbers of those requests. Some may have arrived since they were listed.
  if (state.missing.length === 0) return

  const stillMissing = state.missing.filter((sequence) => missingDigest(pbft, sequence) !== undefined)
  state.missing = stillMissing

  const to = choosePeer(pbft, state.replicas)
  for (const sequence of stillMissing.slice(0, fetchedRequestsMax)) {
    const digest = missingDigest(pbft, sequence)
    if (to !== undefined && digest !== undefined) env.sendAhead(to, { type: 'fetchRequest', sequence, digest })
  }
}

/** The digest of the request that this sequence number is waiting for, if the replica still lacks it. */
function missingDigest({ state }: PbftContext, sequence: Sequence): string | undefined {
  const { committed, proposed } = state.slots[sequence] ?? {}
  // If a quorum has committed a request and we have yet to execute it, that request matters most. Otherwise we need the
  // request that the primary has proposed.
  const toExecute = sequence > decidedOf(state) ? committed : undefined
  const digest = toExecute?.digest ?? proposed?.digest
  if (digest === undefined) return undefined

  return requestOf(state, sequence, digest) === undefined ? digest : undefined
}

/** Asks one of the peers that claim to be ahead for the decisions that follow ours. */
function fetchDecided(pbft: PbftContext): void {
  const { state, env } = pbft
  const after = decidedOf(state)
  const ahead = Object.entries(state.claims).flatMap(([id, decided]) => (decided > after ? [id] : []))
  const to = choosePeer(pbft, ahead)
  if (to !== undefined) env.sendAhead(to, { type: 'fetch', after })
}

/**
 * Whether f + 1 replicas, and therefore an honest one, claim to have decided more. If so, this replica must catch up,
 * and cannot blame the primary.
 */
function arePeersAheadNow({ state }: PbftContext): boolean {
  const ahead = Object.values(state.claims).filter((decided) => decided > decidedOf(state))
  return ahead.length >= weakQuorumOf(state)
}

/** Whether this replica is missing a decision that f + 1 replicas reported in the previous status interval. */
function isBehindLastInterval(state: PbftState): boolean {
  return Number.isFinite(state.claimed) && decidedOf(state) < state.claimed
}

// Checking on the primary, and on this replica's own progress

/**
 * On a backup, starts the view-change timer if the primary owes something (§4.5.2). The timer covers one duty at a
 * time, which is kept in `state.awaited`.
 */
function watchPrimary(pbft: PbftContext): void {
  const { state, env } = pbft
  if (state.changing !== undefined || state.awaited !== undefined || arePeersAheadNow(pbft)) return
  if (primaryOf(state, state.view) === env.self || !mayVote(state, env.self)) return

  state.awaited = nextDutyOfPrimary(pbft)
  if (state.awaited !== undefined) startTimer(pbft)
}

/**
 * Requests the next view, unless a large request has arrived since the timer was started, and explains the delay. The
 * awaited request keeps its age, so it is timed again once it has outlasted that allowance.
 */
export function onViewChangeTimer(pbft: PbftContext): void {
  const { state } = pbft
  const { awaited, sizeAllowance } = state
  const waiting = typeof awaited === 'object' && 'origin' in awaited ? state.waiting[awaited.origin] : undefined

  const isExplained = sizeAllowance !== undefined && waiting !== undefined && !isOverdue(pbft, waiting)
  if (isExplained) state.awaited = undefined
  else onViewChangeTimeout(pbft)
}

/** What the primary must achieve before the view-change timer expires, or undefined if it owes nothing. */
function nextDutyOfPrimary(pbft: PbftContext): Awaited | undefined {
  const { state } = pbft

  // Execute the oldest waiting request, if that is overdue. A "configuration" is a numbered period with one set of
  // voters. Once its last sequence number is executed, it has ended, and its primary can order no more.
  const [oldest] = Object.values(state.waiting).toSorted((a, b) => b.age - a.age)
  if (oldest !== undefined && isOverdue(pbft, oldest) && !hasConfigurationEnded(state)) {
    const { origin, sequence } = oldest.request.command
    return { origin, sequence }
  }

  // A membership change takes effect only once everything up to `filled` is decided. If there are not enough requests,
  // the primary must order no-ops.
  const decided = decidedOf(state)
  return decided < state.filled ? { decided: decided + 1 } : undefined
}

/**
 * Requests the next view if the primary is much slower than earlier primaries were (`pace.ts`). The measurement is
 * discarded while this replica lags, the view is ending, or a quorum's disks are slow, because the primary is then not
 * the cause.
 */
function watchPace(pbft: PbftContext, decisionsInInterval: number): void {
  const { state, env } = pbft
  const isMeasured =
    state.changing === undefined && mayVote(state, env.self) && !arePeersAheadNow(pbft) && !hasConfigurationEnded(state)
  // The environment reports a time only if it is long enough to matter.
  const areDisksSlow = (env.quorumSyncTime?.() ?? 0) > 0
  if (!isMeasured || areDisksSlow) forgetPace(state)
  else if (isPrimarySlow(pbft, decisionsInInterval)) askForView(pbft, state.view + 1)
}

/**
 * Updates whether this replica has caught up, and sums up this interval's claims. A learner, which follows the log
 * without voting, sends no requests until it has caught up.
 */
function updateCaughtUp({ state }: PbftContext): void {
  const decided = decidedOf(state)

  // Claims are not enough: the replica must also have verified a quorum's signatures for its own state. Each request in
  // its log came with those. But the log stays empty after a snapshot if the cluster is idle, so the latest checkpoint
  // that a quorum has signed (`stable`) counts too, if it covers the snapshot.
  const hasVerified = state.log.length > 0 || state.stable.sequence >= decided
  state.caughtUp = !isJoining(state) && hasVerified && decided >= state.claimed

  // For the next interval, keep the highest sequence number that f + 1 replicas claim to have decided.
  const claims = Object.values(state.claims).toSorted((a, b) => b - a)
  state.claimed = claims[weakQuorumOf(state) - 1] ?? Infinity
}

// Handling messages from peers
//
// Two checks limit the responses to a peer's fetches. `isResponseInTransit` ignores a repeated fetch while our earlier
// response may still be on its way. `tryChargeResponse` refuses once the peer has used up its bytes for this interval.

/** Responds with whatever the sender is missing, at most once per status interval. */
export function onStatus(pbft: PbftContext, message: Status, from: NodeId): void {
  const { state, env } = pbft
  // During a change of voters, a replica also sends its status to itself, so that it counts in the handover.
  noteHandover(pbft, message, from)
  if (from === env.self) return

  if (isVoter(state, from)) state.claims[from] = message.decided
  // A status with a later view of our configuration counts as its sender's wish to leave our view.
  noteWantedView(pbft, message, from)

  // `answered` lists the peers to which we have already responded in this interval.
  if (state.answered.includes(from)) return
  state.answered.push(from)

  // The peer may lack three things: a snapshot, our stable checkpoint, and the message that started our view.
  const { stable, newView } = state
  offerSnapshot(pbft, message, from)

  // Each view belongs to one configuration. A peer in an earlier one knows only the old voters, so it cannot verify our
  // current checkpoint. Send it the "seal" instead: the stable checkpoint with which its configuration ended.
  if (configurationOf(message.view) < state.configuration) {
    const seal = state.seals.find(({ sequence }) => sequence > message.stable)
    if (seal !== undefined) env.send(from, { type: 'stabilized', stable: seal })
    return
  }

  if (message.stable < stable.sequence) env.send(from, { type: 'stabilized', stable })
  if (newView === undefined) return

  const lacksNewView = message.view < newView.view || (message.view === newView.view && message.changing)
  if (lacksNewView) env.send(from, newView)
}

/**
 * After a change of voters, the `former` members keep following the log and help others catch up. That ends when a
 * quorum of the new voters has stored the change.
 */
function noteHandover({ state }: PbftContext, { view }: Status, from: NodeId): void {
  if (state.former === undefined || configurationOf(view) < state.configuration) return
  // `crossed` lists the new voters whose status shows that they are in the new configuration.
  if (isVoter(state, from) && !state.crossed.includes(from)) state.crossed.push(from)
  if (state.crossed.length >= quorumOf(state)) state.former = undefined
}

/** Responds with as many of the decided requests after `after` as the limits allow. */
export function onFetch(pbft: PbftContext, { after }: Fetch, from: NodeId): void {
  const { state, env, options } = pbft
  // Requests up to `compacted` have been discarded. A peer that needs them is offered a snapshot instead.
  if (after < state.compacted || isResponseInTransit(pbft, from, after + 1)) return

  const entries: Entry[] = []
  let bytes = 0
  for (let sequence = after + 1; sequence <= decidedOf(state); sequence++) {
    const { certificate, request } = present(entryAt(state, sequence), 'a decided request must be in the log')
    bytes += request?.command.bytes.length ?? 0
    // The first request is always sent, however large it is.
    const isFull = entries.length === entriesMax || (entries.length > 0 && bytes > options.maxMessageBytes)
    if (isFull) break
    entries.push({ certificate, request })
  }

  const responseBytes = entries.reduce(
    (sum, { request }) => sum + certificateBytes + (request?.command.bytes.length ?? 0),
    0,
  )
  if (entries.length === 0 || !tryChargeResponse(state, from, responseBytes)) return

  env.sendAhead(from, { type: 'entries', entries })
  rememberLargeResponse(pbft, from, after + entries.length, responseBytes)
}

/** Responds with the request that has this digest, if this replica has it. */
export function onFetchRequest(pbft: PbftContext, { sequence, digest }: FetchRequest, from: NodeId): void {
  const { state, env } = pbft
  const request = requestOf(state, sequence, digest)
  if (request === undefined || isResponseInTransit(pbft, from, sequence)) return
  if (!tryChargeResponse(state, from, request.command.bytes.length)) return

  // If this is our own oldest request, we have already sent it to everyone, and that copy may still be in transit. The
  // peer would then be asking only because a repeated pre-prepare arrived first. So use `resendRequest`, which does not
  // send a large request again while the link is busy.
  if (state.waiting[env.self]?.digest === digest) {
    resendRequest(pbft, from, request)
    return
  }

  // The same goes for a request that we have queued behind that one. It must name the request that it comes `after`.
  const queued = queueOf(state, env.self).find((candidate) => candidate.digest === digest)
  if (queued !== undefined) {
    resendRequest(pbft, from, { ...request, after: queued.after })
    return
  }

  env.sendAhead(from, request)
  rememberLargeResponse(pbft, from, sequence, request.command.bytes.length)
}

/**
 * Called after a peer has sent us decisions. If we still lag, asks the same peer for more. The peer's claim for this
 * interval may not have arrived yet, so the previous interval's claims count too.
 */
export function fetchMore({ state, env }: PbftContext, from: NodeId): void {
  const after = decidedOf(state)
  if ((state.claims[from] ?? 0) > after || isBehindLastInterval(state)) env.sendAhead(from, { type: 'fetch', after })
}
