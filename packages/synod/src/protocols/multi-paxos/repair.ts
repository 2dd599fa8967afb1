import { awaitedPeers, isOnlyVoter, mayHaveUnknownPeers, membersOf, type NodeId } from '../../core/index.ts'
import { highest, skippedRounds, startOfRound } from './ballot.ts'
import { electorsOf, noOpsThrough, openElectorates, voteResultOfAll } from './configuration.ts'
import { digestOf, hardState } from './durable.ts'
import { lastIndex } from './log.ts'
import type { Ballot, PlacedMembers, PlacedMembership, Repair, TellPromise } from './messages.ts'
import { record, type MultiPaxosContext } from './multi-paxos-context.ts'
import { promisedRecoveryRound } from './recovery.ts'
import type { MultiPaxosState } from './state.ts'

// The _repair_ of a member that has lost journal records, and so may have forgotten promises and accepted values. The
// member sends `askPromise` to its peers. Each responds with a _report_ (`tellPromise`) of its own promise, its last
// slot and the members that it knows. `repair.told` lists the peers that have reported, and `repair.awaiting` the
// others.
//
// There are two ways to make sure that what was forgotten cannot matter. "Repair" in the README has the full argument.
//
// - All peers report. The member adopts the highest reported promise, and sets the flag `repair.known`: it now knows
//   how much it can have forgotten. It then learns the values up to the highest reported slot, `repair.through`.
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

/**
 * Returns the members that the readable records name, from which `awaitedPeers` chooses whom to wait for. There are up
 * to two lists, each labeled with a slot (`index`):
 *
 * - Every member that was ever mentioned. This list gets slot 0, so that any newer membership supersedes it.
 * - The members of the latest membership, with the slot in which that was chosen.
 *
 * For example, slot 20 has removed d from a, b, c and d. The lists are "a b c d" at slot 0 and "a b c" at slot 20, so
 * at first d is asked too. Once a peer confirms the membership of slot 20, `awaitedPeers` disregards the older list.
 * The repair then stops waiting for d, unless another member's report still names it.
 */
function membersInRecords({ memberships }: MultiPaxosState, repair: Repair): PlacedMembers[] {
  // Members are named in two places: in the repair's own list, and in the memberships that the log has chosen.
  const recorded = repair.members.flatMap(({ members }) => members)
  const logged = memberships.flatMap(({ membership }) => membersOf(membership))
  const all = { index: 0, members: [...new Set([...recorded, ...logged])] }

  const latest = memberships.at(-1)
  return latest === undefined ? [all] : [all, withoutLeavingVoters(latest)]
}

/** The members that remain once this membership has fully taken effect. `learnersNext` are voters being demoted. */
function withoutLeavingVoters({ index, membership }: PlacedMembership): PlacedMembers {
  const { voters, learners, learnersNext } = membership
  return { index, members: [...voters, ...learners, ...learnersNext] }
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

/** A member that does not know its own latest promise does not respond, because that may be the one in question. */
export function onAskPromise(paxos: MultiPaxosContext, from: NodeId): void {
  const { state, env } = paxos
  if (!mayAccept(paxos) || mayHaveGoneOnAlone(state, from)) return

  const memberships = possibleCandidates(paxos)
  // The last slot that this member knows to be in use: accepted, decided, proposed by it, or found by its own repair.
  const last = Math.max(lastIndex(state), state.decided, state.nextSlot - 1, state.repair?.through ?? 0)
  env.send(from, { type: 'tellPromise', promised: state.promised, lastIndex: last, memberships })
}

/**
 * Whether the asking member is the only voter of the latest membership, or of one that may have been chosen since. It
 * may then have chosen anything without this member, whose report would understate what it has lost.
 */
function mayHaveGoneOnAlone(state: MultiPaxosState, asking: NodeId): boolean {
  const undecided = state.log.slice(state.decided - state.compacted)
  const accepted = undecided.map((slot) => slot?.value.membership)
  const latest = state.memberships.at(-1)?.membership

  return [latest, ...accepted].some((membership) => isOnlyVoter(asking, membership))
}

/**
 * Returns the members that this one would accept as candidates. The asking member may have made a promise to any of
 * them, so it must hear from them all. Normally they are the members of the latest membership.
 *
 * A new membership takes effect only `alpha` slots after it is decided. Until then, the former voters (the `electors`
 * of the slots in between) may still be candidates, and are returned first, as a list of their own. One of them may
 * even go on leading until the change's last no-op, and only it knows which of those the asking member has accepted.
 *
 * A restart cannot make this member accept a former voter again, because a member writes its decisions to the journal
 * during a membership change.
 */
function possibleCandidates({ state, options }: MultiPaxosContext): PlacedMembers[] {
  const latest = state.memberships.at(-1)
  if (latest === undefined) return []

  const current = withoutLeavingVoters(latest)
  const previous = state.memberships.at(-2)
  const isChanging = previous !== undefined && state.decided < noOpsThrough(state, options.alpha)
  const electors = electorsOf([...openElectorates(state, options.alpha), ...(isChanging ? [previous.membership] : [])])
  if (electors.every((id) => current.members.includes(id))) return [current]

  // The former voters are labeled with the slot of the previous membership.
  return [{ index: previous?.index ?? 0, members: electors }, current]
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
  const awaiting = awaitedPeers(env.self, repair.members, reports)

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
  const reportedMemberships = reports.flatMap(([, { memberships }]) => memberships)
  if (reportedMemberships.some(({ index }) => index > state.decided)) return false

  // Count the reports like the votes of an election. That needs a majority of each set of voters that is responsible
  // for one of the next `alpha` slots (`openElectorates`).
  const reporters = Object.fromEntries(reports.map(([id]) => [id, true]))
  return voteResultOfAll(openElectorates(state, options.alpha), reporters) === 'won'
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
  const hasAllSlots = repair.known && state.decided >= repair.through && !mayHaveChosenAlone(paxos)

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
