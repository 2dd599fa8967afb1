import { awaitedPeers, membersOf, type NodeId } from '../../core/index.ts'
import { highest, skippedRounds, startOfRound } from './ballot.ts'
import { electorsOf, openElectorates, voteResultOfAll } from './configuration.ts'
import { digestOf, hardState } from './durable.ts'
import { lastIndex } from './log.ts'
import type { Ballot, PlacedMembers, PlacedMembership, Repair, TellPromise } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { promisedRecoveryRound } from './recovery.ts'
import type { MultiPaxosState } from './state.ts'

// The repair of a Multi-Paxos member that has lost journal records, and so may have forgotten promises and accepted
// values. It sends `askPromise` to its peers. Each responds with a _report_ (`tellPromise`) of its promise and its last
// slot. `repair.told` lists the peers that have reported, and `repair.awaiting` the others.
//
// There are two ways to make sure that what was forgotten cannot matter. "Repair" in the README has the argument.
//
// - All peers report, which sets the flag `repair.known`. The member adopts the highest promise, and learns the slots
//   up to the highest reported one, `repair.through`.
// - If a peer stays silent, the member picks a round that is beyond any forgotten promise, `repair.round`, and makes
//   the others elect a leader in a later one.

/** How often a silent peer is asked again once a quorum has reported. Giving up on it costs an election. */
const silentTimeoutsMax = 2

/**
 * Whether the member may have forgotten promises and accepted values. It promises nothing, because a candidate must not
 * mistake a missing report for an empty slot.
 */
export function isRepairing({ state }: MultiPaxosContext): boolean {
  return state.repair !== undefined
}

/**
 * Returns false while the member does not know its latest promise, which accepting a value might break. A promise in a
 * recovery election is beyond every forgotten one.
 */
export function mayAccept({ state }: MultiPaxosContext): boolean {
  return state.repair?.known !== false || promisedRecoveryRound(state) !== undefined
}

/** Whether the member has no peer to ask: it knows none, or it is the only member. */
export function isUnrepairable({ state, env }: MultiPaxosContext): boolean {
  return state.repair !== undefined && awaitedPeers(env.self, knownMembers(state, state.repair), {}).length === 0
}

/** Says what the repair is waiting for, or returns undefined if there is none. */
export function repairWaitsFor({ repair, leader }: MultiPaxosState): string | undefined {
  if (repair === undefined) return undefined

  if (!repair.known) {
    const otherWay =
      repair.round === undefined ? 'from a quorum of the other voters' : 'a new leader that the others elect'
    return `a response from ${repair.awaiting.join(', ')}, or ${otherWay}`
  }
  if (leader === undefined) return 'a leader, which the other voters must elect'
  return `the entries up to index ${repair.through} from the leader, ${leader}`
}

// Asking

/** Called after the last record: asks all other members what they have promised and accepted. */
export function beginRepair(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.repair === undefined) return

  const members = knownMembers(state, state.repair)
  const awaiting = awaitedPeers(env.self, members, {})
  const repair = { ...state.repair, known: false, round: undefined, awaiting, told: [], members }
  record(paxos, { type: 'repairing', ...hardState(state), repair })

  askPromises(paxos)
}

/**
 * The members according to the readable records. Those outside the latest membership are placed at index 0, so they are
 * awaited only if the peers still name them.
 */
function knownMembers({ memberships }: MultiPaxosState, repair: Repair): PlacedMembers[] {
  const recorded = repair.members.flatMap(({ members }) => members)
  const logged = memberships.flatMap(({ membership }) => membersOf(membership))
  const all = { index: 0, members: [...new Set([...recorded, ...logged])] }

  const latest = memberships.at(-1)
  return latest === undefined ? [all] : [all, withoutLeavingVoters(latest)]
}

function withoutLeavingVoters({ index, membership }: PlacedMembership): PlacedMembers {
  const { voters, learners, learnersNext } = membership
  return { index, members: [...voters, ...learners, ...learnersNext] }
}

/** Asks the peers for their reports. The `repair` timer repeats this until all have reported, or the repair ends. */
export function askPromises(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  if (state.repair?.known !== false) return

  // Peers that have already responded may report that a silent one has since been removed.
  const { awaiting, told } = state.repair
  for (const peer of [...awaiting, ...told]) env.send(peer, { type: 'askPromise' })
  env.setTimer('repair', options.electionTimeoutMin, options.electionTimeoutMin)

  giveUpOnSilentPeers(paxos, state.repair)
  demandLaterRound(paxos, state.repair)
}

/** The first questions are lost if the connections were not open yet. A leader's heartbeat shows that they are now. */
export function askAgainIfUnheard({ state, env }: MultiPaxosContext, leader: NodeId): void {
  if (state.repair === undefined || state.reports?.[leader] !== undefined) return
  for (const peer of new Set([leader, ...state.repair.awaiting])) env.send(peer, { type: 'askPromise' })
}

// Responding

/** A member that does not know its own latest promise does not respond, because that may be the one in question. */
export function onAskPromise(paxos: MultiPaxosContext, from: NodeId): void {
  const { state, env } = paxos
  if (!mayAccept(paxos)) return

  const memberships = possibleCandidates(paxos)
  const last = Math.max(lastIndex(state), state.decided, state.nextSlot - 1, state.repair?.through ?? 0)
  env.send(from, { type: 'tellPromise', promised: state.promised, lastIndex: last, memberships })
}

/**
 * The latest members, preceded by the former voters for as long as an open slot needs them. This member refuses any
 * other candidate, even after a restart, because it records its decisions during a change (`refreshMembership`).
 */
function possibleCandidates({ state, options }: MultiPaxosContext): PlacedMembers[] {
  const latest = state.memberships.at(-1)
  if (latest === undefined) return []

  const current = withoutLeavingVoters(latest)
  const electors = electorsOf(openElectorates(state, options.alpha))
  if (electors.every((id) => current.members.includes(id))) return [current]

  return [{ index: state.memberships.at(-2)?.index ?? 0, members: electors }, current]
}

// The first way: all peers report

/**
 * Records a report. Together, the reports of all peers bound what was forgotten. No peer can hold this member's promise
 * for a ballot above its own promise. And no value was chosen beyond their last slots, since that takes a peer too.
 */
export function onTellPromise(paxos: MultiPaxosContext, message: TellPromise, from: NodeId): void {
  const { state, env } = paxos
  const { repair } = state
  if (repair === undefined || repair.known) return

  const reports = { ...state.reports, [from]: message }
  state.reports = reports
  const told = Object.keys(reports).toSorted()
  const awaiting = awaitedPeers(env.self, repair.members, reports)

  const known = awaiting.length === 0
  const promised = highest(state.promised, message.promised)
  const through = Math.max(repair.through, message.lastIndex)
  const round = known ? promised.round : repair.round
  const next = { ...repair, through, known, round, awaiting, told }
  record(paxos, { type: 'repairing', ...hardState(state), promised, repair: next })

  state.highestRoundSeen = Math.max(state.highestRoundSeen, promised.round)
  if (known) env.clearTimer('repair')
}

// The second way: a later round

/**
 * Sets `repair.round` if a quorum has reported and the rest stay silent. No candidate is ever `skippedRounds` ahead of
 * a whole quorum, so that round is beyond every forgotten promise.
 */
function giveUpOnSilentPeers(paxos: MultiPaxosContext, repair: Repair): void {
  const { state } = paxos
  if (repair.round !== undefined || !hasQuorumReported(paxos)) return

  state.silentTimeouts = (state.silentTimeouts ?? 0) + 1
  if (state.silentTimeouts < silentTimeoutsMax) return

  const round = state.promised.round + skippedRounds
  record(paxos, { type: 'repairing', ...hardState(state), repair: { ...repair, round } })
}

/**
 * Whether a quorum has reported. Reports do not say which members vote, so this is false until this member has decided
 * the memberships that they name.
 */
function hasQuorumReported({ state, options }: MultiPaxosContext): boolean {
  const reports = Object.entries(state.reports ?? {})
  const named = reports.flatMap(([, { memberships }]) => memberships)
  if (named.some(({ index }) => index > state.decided)) return false

  const reporters = Object.fromEntries(reports.map(([id]) => [id, true]))
  return voteResultOfAll(openElectorates(state, options.alpha), reporters) === 'won'
}

/** Deposes any leader up to `repair.round`, and tells every possible candidate where to continue. */
function demandLaterRound({ env }: MultiPaxosContext, { round, told }: Repair): void {
  if (round === undefined) return
  for (const peer of told) env.send(peer, { type: 'refused', promised: startOfRound(round) })
}

// The end

/**
 * Ends the repair once nothing that this member may have forgotten can matter. That holds in two cases:
 *
 * - All peers have reported, and this member has decided every slot in which it or any of them had accepted a value.
 * - A value that was first proposed after `repair.round` is decided. That round's leader had promises from a quorum
 *   without this member. They reported every value that this member had helped to choose, and refuse earlier ballots.
 *   A leader that was elected in or after a recovery round has likewise learned everything that is left.
 */
export function endRepair(paxos: MultiPaxosContext): void {
  const { state } = paxos
  const { repair } = state
  if (repair === undefined) return

  const hasAllSlots = repair.known && state.decided >= repair.through
  const hasLaterLeader = state.decidedTerm > (repair.round ?? Infinity)
  const hasRecovered = state.decidedTerm >= (promisedRecoveryRound(state) ?? Infinity)
  if (!hasAllSlots && !hasLaterLeader && !hasRecovered) return

  // A snapshot does not raise the promise, which must cover the forgotten ones.
  const promised = repair.known ? state.promised : highest(state.promised, startOfRound(state.decidedTerm))
  recordRepaired(paxos, promised)
}

/** A member under repair can only win a recovery election, in which every voter has reported all that it has left. */
export function endRepairAsWinner(paxos: MultiPaxosContext): void {
  if (isRepairing(paxos)) recordRepaired(paxos, paxos.state.promised)
}

function recordRepaired(paxos: MultiPaxosContext, promised: Ballot): void {
  const { state, env } = paxos
  record(paxos, { type: 'repaired', ...hardState(state), promised, digest: digestOf(state) })
  env.clearTimer('repair')
}
