import type { NodeId } from '../../core/index.ts'
import { highest, skippedRounds, startOfRound } from './ballot.ts'
import { openElectorates } from './configuration.ts'
import { digestOf, hardState } from './durable.ts'
import { lastIndex } from './log.ts'
import type { Ballot, Repair, TellPromise } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { promisedRecoveryRound } from './recovery.ts'
import {
  awaitedPeers,
  hasQuorumReported,
  mayHaveGoneOnAlone,
  mayHaveUnknownPeers,
  membersInRecords,
  possibleCandidates,
} from './repair-reports.ts'
import type { MultiPaxosState } from './state.ts'

// The _repair_ of a member that has lost journal records, and so may have forgotten promises and accepted values. The
// member sends `askPromise` to its peers. Each responds with a _report_ (`tellPromise`) of its own promise, its last
// slot and the members that it knows. `repair.told` lists the peers that have reported, and `repair.awaiting` the
// others. repair-reports.ts works out who those are.
//
// There are two ways to make sure that what was forgotten cannot matter. "Repair" in the README has the full argument.
//
// - All peers report. The member adopts the highest reported promise, and sets the flag `repair.known`: it now knows
//   how much it can have forgotten. It then learns the values up to the highest reported slot, `repair.through`.
//   After a membership change, it must also follow a leader that has reported (`mayHaveUnheardLeader`).
// - Some peer stays silent. The member then picks a round that is beyond any promise it can have forgotten,
//   `repair.round`, and makes the others elect a leader in a later round.
//
// If most members are under repair, neither way works. The operator may then allow a _recovery election_, in which
// those members take part, and which needs the promise of every voter.
//
// `record` writes a record to the journal and applies it to the state, which is how `state.repair` changes. Every
// record includes the `hardState`: the promise and the decided slot.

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
 * Whether the member may accept values. It must know its latest promise for that, or it might break that promise. It
 * knows the promise in three cases:
 *
 * - It is not under repair, so `repair?.known` is undefined.
 * - All peers have reported, so `repair.known` is true.
 * - It has promised in a recovery election since it started. That election's round is beyond every forgotten one.
 */
export function mayAccept({ state }: MultiPaxosContext): boolean {
  return state.repair?.known !== false || promisedRecoveryRound(state) !== undefined
}

/** Whether the member has no peer to ask: it knows none, or it is the only member. */
export function isUnrepairable({ state, env }: MultiPaxosContext): boolean {
  // The last argument of `awaitedPeers` holds the reports so far. With none, it returns every peer to ask.
  return state.repair !== undefined && awaitedPeers(env.self, membersInRecords(state, state.repair), {}).length === 0
}

/** Says what the repair is waiting for, or returns undefined if there is none. */
export function repairWaitsFor({ repair, leader }: MultiPaxosState): string | undefined {
  if (repair === undefined) return undefined

  if (!repair.known) {
    const otherWay =
      repair.round === undefined ? 'from a quorum of the other voters' : 'a new leader that the others elect'
    const peers = repair.awaiting.length === 0 ? 'a peer that knows the current members' : repair.awaiting.join(', ')
    return `a response from ${peers}, or ${otherWay}`
  }
  if (leader === undefined) return 'a leader, which the other voters must elect'
  return `the entries up to index ${repair.through} from the leader, ${leader}`
}

// Asking

/** Called at startup. If records were lost, asks all other members what they have promised and accepted. */
export function beginRepair(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.repair === undefined) return

  const members = membersInRecords(state, state.repair)
  const awaiting = awaitedPeers(env.self, members, {})
  const repair = { ...state.repair, known: false, round: undefined, awaiting, told: [], members }
  record(paxos, { type: 'repairing', ...hardState(state), repair })

  askPromises(paxos)
}

/** Asks the peers for their reports. The `repair` timer repeats this until all have reported, or the repair ends. */
export function askPromises(paxos: MultiPaxosContext): void {
  const { state, env, options } = paxos
  if (state.repair === undefined || state.repair.known) return

  // Ask even the peers that have reported, because a new report may show that a silent peer has since been removed.
  const { awaiting, told } = state.repair
  for (const peer of [...awaiting, ...told]) env.send(peer, { type: 'askPromise' })
  env.setTimer('repair', options.electionTimeoutMin, options.electionTimeoutMin)

  giveUpOnSilentPeers(paxos, state.repair)
  demandLaterRound(paxos, state.repair)
}

/**
 * Called for a heartbeat. If the leader has not reported yet, the first requests were probably lost because the
 * connections were not open. The heartbeat shows that they are open now, so ask again without waiting for the timer.
 */
export function askAgainIfUnheard({ state, env }: MultiPaxosContext, leader: NodeId): void {
  if (state.repair === undefined || state.reports?.[leader] !== undefined) return
  for (const peer of new Set([leader, ...state.repair.awaiting])) env.send(peer, { type: 'askPromise' })
}

// Responding

/** A member that is under repair itself does not respond. It may have lost the very membership that it should name. */
export function onAskPromise(paxos: MultiPaxosContext, from: NodeId): void {
  const { state, env, options } = paxos
  if (isRepairing(paxos) || mayHaveGoneOnAlone(state, from)) return

  const memberships = possibleCandidates(state, options.alpha)
  // The last slot that this member knows to be in use: accepted, decided, or proposed by it.
  const last = Math.max(lastIndex(state), state.decided, state.nextSlot - 1)
  env.send(from, { type: 'tellPromise', promised: state.promised, lastIndex: last, memberships })
}

// The first way: all peers report

/**
 * Records a report. Together, the reports of all peers bound what this member has forgotten:
 *
 * - A candidate promises its own ballot first. So this member promised nothing above the highest reported promise.
 * - Choosing a value takes at least one peer. So this member helped to choose nothing beyond the highest reported slot.
 */
export function onTellPromise(paxos: MultiPaxosContext, message: TellPromise, from: NodeId): void {
  const { state, env } = paxos
  const { repair } = state
  if (repair === undefined || repair.known) return

  const reports = { ...state.reports, [from]: message }
  state.reports = reports
  const told = Object.keys(reports).toSorted()
  // The member learns decided values while it waits, so its log may name more members than it did at startup.
  const awaiting = awaitedPeers(env.self, membersInRecords(state, repair), reports)

  // Each report may raise the two bounds, `promised` and `through`. After the last report they are final, and no
  // forgotten promise is above `round`.
  const known = awaiting.length === 0 && !mayHaveUnknownPeers(env.self, state.memberships.at(-1), reports)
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
 * Sets `repair.round` if a quorum has reported and the other peers have stayed silent for several timeouts.
 *
 * A forgotten promise may have gone to a silent peer, so its round is unknown. But a candidate may be at most 200
 * rounds (twice `roundStepMax`) ahead of what a quorum has on disk, and this member has already adopted the quorum's
 * highest promise. Adding `skippedRounds`, which is 1,000, therefore gives a round beyond every forgotten promise.
 *
 * For example, the quorum's highest promise is in round 7. No candidate was then beyond round 207, and `repair.round`
 * becomes 1,007.
 */
function giveUpOnSilentPeers(paxos: MultiPaxosContext, repair: Repair): void {
  const { state, options } = paxos
  if (repair.round !== undefined || !hasQuorumReported(state, options.alpha)) return

  state.silentTimeouts = (state.silentTimeouts ?? 0) + 1
  if (state.silentTimeouts < silentTimeoutsMax) return

  const round = state.promised.round + skippedRounds
  record(paxos, { type: 'repairing', ...hardState(state), repair: { ...repair, round } })
}

/**
 * Sends the peers a refusal that names `repair.round`. A leader up to that round steps down, and the next candidate
 * chooses a later round.
 */
function demandLaterRound({ env }: MultiPaxosContext, { round, told }: Repair): void {
  if (round === undefined) return
  for (const peer of told) env.send(peer, { type: 'refused', promised: startOfRound(round) })
}

// The end

/** Ends the repair once nothing that this member may have forgotten can matter. */
export function endRepairIfComplete(paxos: MultiPaxosContext): void {
  const { state } = paxos
  const { repair } = state
  if (repair === undefined) return

  // The first way: all peers have reported, and this member has decided every slot in which any of them had a value.
  const hasReportedSlots = repair.known && state.decided >= repair.through
  const hasAllSlots = hasReportedSlots && !mayHaveChosenAlone(paxos) && !mayHaveUnheardLeader(state, repair)

  // The second way: this member has decided a value that was first proposed after `repair.round` (`decidedTerm` is the
  // highest such round). The leader that proposed it was elected by a quorum without this member. That quorum reported
  // every value that this member had helped to choose, and now refuses all earlier ballots.
  //
  // A round that this member has demanded is itself beyond every forgotten promise. It must count, because the demand
  // does not depose a leader that happens to have won that very round.
  const isDemandedRound = !repair.known && state.decidedTerm === repair.round
  const hasLaterLeader = isDemandedRound || state.decidedTerm > (repair.round ?? Infinity)

  // Likewise, a leader that was elected in or after a recovery election has learned every value that is left.
  const hasRecovered = state.decidedTerm >= (promisedRecoveryRound(state) ?? Infinity)

  if (!hasAllSlots && !hasLaterLeader && !hasRecovered) return

  // From now on, the promise must be at least as high as any forgotten one. If all peers have reported, it already is.
  // Otherwise raise it to the new leader's round. It may still be lower, if the decisions arrived in a snapshot.
  const promised = repair.known ? state.promised : highest(state.promised, startOfRound(state.decidedTerm))
  recordRepaired(paxos, promised)
}

/**
 * Whether this member is the only voter of a slot that it has not decided. It may then have chosen a value there that no
 * peer has, and the reports prove nothing: they come from learners, or from former or future voters.
 */
function mayHaveChosenAlone({ state, env, options }: MultiPaxosContext): boolean {
  const isOnlySelf = (voters: readonly NodeId[]): boolean => voters.length === 1 && voters[0] === env.self
  return openElectorates(state, options.alpha).some(
    ({ voters, outgoing }) => isOnlySelf(voters) || isOnlySelf(outgoing),
  )
}

/**
 * Whether a leader that has not reported may still count a forgotten acceptance, in a slot that no peer has yet. After a
 * membership change, a removed voter may lead for any length of time, although no report names it any more.
 *
 * That is ruled out once this member follows a leader that has reported, and has decided a value of that leader's term.
 * No earlier leader can decide that value's slot, or any later one.
 */
function mayHaveUnheardLeader(state: MultiPaxosState, { told }: Repair): boolean {
  const { memberships, leader, promised, decidedTerm } = state
  const hasInitialMembers = memberships.at(-1)?.index === 0
  if (hasInitialMembers) return false

  const hasLeaderReported = leader !== undefined && told.includes(leader)
  return !hasLeaderReported || decidedTerm < promised.round
}

/** A member under repair can only win a recovery election, in which every voter has reported all that it has left. */
export function endRepairAsWinner(paxos: MultiPaxosContext): void {
  if (isRepairing(paxos)) recordRepaired(paxos, paxos.state.promised)
}

/** The record's `digest` is a hash of the repaired log, by which a restart verifies that log. */
function recordRepaired(paxos: MultiPaxosContext, promised: Ballot): void {
  const { state, env } = paxos
  record(paxos, { type: 'repaired', ...hardState(state), promised, digest: digestOf(state) })
  env.clearTimer('repair')
}
