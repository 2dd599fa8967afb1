import type { Membership, NodeId } from '../../core/index.ts'
import { startOfRound } from './ballot.ts'
import { electorsOf, noOpsThrough, openElectorates } from './configuration.ts'
import { acceptedAt, lastIndex } from './log.ts'
import type { Ballot, PlacedMembers, PlacedMembership } from './messages.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import { canPropose, proposeNew } from './proposing.ts'
import type { MultiPaxosState } from './state.ts'

// The leader's part in the repair of a member that has lost journal records (repair.ts).

/** Responds with a _report_. A member that is under repair itself does not, because it knows too little. */
export function onAskPromise(paxos: MultiPaxosContext, from: NodeId): void {
  const { state, env, options } = paxos
  if (state.repair !== undefined || mayHaveGoneOnAlone(state, from)) return

  // The last slot that this member knows to be in use: accepted, decided, or proposed by it.
  const last = Math.max(lastIndex(state), state.decided, state.nextSlot - 1)
  const memberships = possibleCandidates(state, options.alpha)
  env.send(from, { type: 'tellPromise', promised: reportedBallot(paxos), lastIndex: last, memberships })

  // The asking member must see a new value decided. An idle cluster would never propose one, so propose a no-op. On a
  // slow disk, the decision would overtake the report, and make the member ask again at once.
  const isReportDelayed = env.isSyncSlow?.() === true
  const noOp = { term: 0 }
  if (isIdle(state) && !isReportDelayed && canPropose(paxos, noOp)) proposeNew(paxos, noOp)
}

/**
 * A member does not report in a ballot that it has stopped leading. A crash may have erased the end of its log, and a
 * delayed heartbeat of that ballot would then seem to announce a new value. It names the next round instead.
 */
function reportedBallot({ state, env }: MultiPaxosContext): Ballot {
  const { promised, role } = state
  const isAbandoned = promised.id === env.self && role !== 'leader' && role !== 'candidate'
  return isAbandoned ? startOfRound(promised.round + 1) : promised
}

/** Whether all of this member's proposals are decided. An ineligible one, whose disk may be full, proposes no more. */
function isIdle({ nextSlot, decided, ineligible }: MultiPaxosState): boolean {
  return nextSlot === decided + 1 && ineligible !== true
}

// The rest of this file serves only members that run 0.5.0 or earlier. Such a member asks all its peers, which is why
// followers report too. It also asks the members that those reports name, and relies on the names being complete.

/**
 * Whether the asking member is the only voter of the latest membership, or of one that may have been chosen since. It
 * may then have chosen anything without this member, whose report would understate what it has lost.
 */
function mayHaveGoneOnAlone(state: MultiPaxosState, asking: NodeId): boolean {
  const possible = [...state.memberships.slice(-1), ...undecidedMemberships(state)]
  return possible.some(({ membership }) => isOnlyVoter(asking, membership))
}

/** Returns the lists of members for a report. The first one is always of a decided membership. */
function possibleCandidates(state: MultiPaxosState, alpha: number): PlacedMembers[] {
  const latest = state.memberships.at(-1)
  if (latest === undefined) return []

  // A learner that has just been added knows no voters, so nothing connects what it has accepted with the decided log.
  // The asking member must not take such a value for a membership that was chosen.
  const current = withoutLeavingVoters(latest)
  if (current.members.length === 0) return [current]

  const undecided = undecidedMemberships(state).map(withoutLeavingVoters)
  return [...formerVoters(state, current, alpha), current, ...undecided]
}

/** The memberships that this member has accepted, but not decided. Any of them may have been chosen. */
function undecidedMemberships(state: MultiPaxosState): PlacedMembership[] {
  const undecided: PlacedMembership[] = []
  for (let index = state.decided + 1; index <= lastIndex(state); index++) {
    const membership = acceptedAt(state, index)?.value.membership
    if (membership !== undefined) undecided.push({ index, membership })
  }
  return undecided
}

/**
 * A new membership takes effect only `alpha` slots after it is decided. Until then, the former voters may still be
 * candidates. And until the new voters have chosen a value, only the former ones may know the highest round. So they are
 * named until the change's last no-op is decided. Returns them as one list, with the slot of the previous membership, or
 * nothing if they are all among the `current` members.
 *
 * A restart cannot make this member accept a former voter again, because a member writes its decisions to the journal
 * during a membership change.
 */
function formerVoters(state: MultiPaxosState, current: PlacedMembers, alpha: number): PlacedMembers[] {
  // If the change came in a snapshot, there is no previous membership. The latest one is then joint, and has both.
  const isChanging = state.decided < noOpsThrough(state, alpha)
  const beforeAndAfter = isChanging ? state.memberships.slice(-2).map(({ membership }) => membership) : []
  const electors = electorsOf([...openElectorates(state, alpha), ...beforeAndAfter])
  if (electors.every((id) => current.members.includes(id))) return []

  return [{ index: state.memberships.at(-2)?.index ?? 0, members: electors }]
}

/** The members that remain once this membership has fully taken effect. `learnersNext` are voters being demoted. */
function withoutLeavingVoters({ index, membership }: PlacedMembership): PlacedMembers {
  const { voters, learners, learnersNext } = membership
  return { index, members: [...voters, ...learners, ...learnersNext] }
}

/** Whether this membership leaves `id` to decide alone, once any outgoing voters have left. */
function isOnlyVoter(id: NodeId, { voters }: Membership): boolean {
  return voters.length === 1 && voters[0] === id
}
