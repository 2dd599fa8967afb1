import {
  isJoint,
  membersOf,
  present,
  simpleMembership,
  voteResult,
  type Electorate,
  type Index,
  type Membership,
  type NodeId,
  type VoteResult,
} from '../../core/index.ts'
import type { PlacedMembership } from './messages.ts'
import type { MultiPaxosState } from './state.ts'

// Multi-Paxos decides one value for each slot of the log. This file works out which members vote on which slot.
//
// A slot's _electorate_ is the set of voters whose majority chooses the slot's value. A new membership is itself a
// value in the log. If it is chosen in slot i, it is _in force_ from slot i + α on ("Paxos Made Simple", §3). The delay
// α, `alpha` in the code, lets a leader propose α slots ahead and still know each slot's electorate. With α = 3:
//
//   slot         4     5                6     7     8
//   value        ...   new membership   ...   ...   ...
//   electorate   old   old              old   old   new
//
// The rest of Synod knows nothing about α. While a change is in progress, it is shown a _joint_ membership, as in Raft:
// `voters` holds the new voters, `outgoing` holds the old ones, and a decision needs a majority of each list.

/**
 * `memberships` lists the chosen memberships, oldest first, each with the slot in which it was chosen (`index`).
 * `decided` is the slot up to which this member knows all chosen values.
 */
type MembershipHistory = Pick<MultiPaxosState, 'memberships' | 'decided'>

const noMembers: PlacedMembership = { index: 0, membership: simpleMembership([]) }

/** Returns the electorate of a slot: the voters of the newest membership that is in force in that slot. */
export function electorateAt({ memberships }: MembershipHistory, slot: Index, alpha: number): Electorate {
  const first = firstNonEmpty(memberships)
  for (let i = memberships.length - 1; i >= first; i--) {
    const placed = present(memberships[i], 'the loop stays inside the list')
    const isInForce = slot >= placed.index + alpha
    if (isInForce) return { voters: placed.membership.voters, outgoing: [] }
  }

  // No known membership was chosen α or more slots before `slot`, so use the oldest one. There are two cases:
  //
  // - The slot is at the start of the log, and the oldest membership is the initial one.
  // - This member has just installed a snapshot. It does not know in which slot the snapshot's membership was chosen,
  //   and lists it at the snapshot's last slot. If the snapshot was taken during a change, that membership is joint.
  //   Either its old or its new voters are the slot's true electorate, so requiring a majority of both is safe.
  const oldest = memberships[first]
  if (oldest === undefined) return noMembers.membership
  return { voters: oldest.membership.voters, outgoing: oldest.membership.outgoing }
}

/**
 * Returns the position in the list of the first membership that has voters. The position is 0, except on a member that
 * was added to a running cluster: such a member's list starts with an empty placeholder.
 */
function firstNonEmpty([first, second]: readonly PlacedMembership[]): number {
  return first?.membership.voters.length === 0 && second !== undefined ? 1 : 0
}

/** Whether two electorates have the same voters. It runs for every read, so it first tries the cheap identity test. */
export function isSameElectorate(a: Electorate, b: Electorate): boolean {
  const isSameList = (ids: readonly NodeId[], others: readonly NodeId[]): boolean =>
    ids === others || (ids.length === others.length && ids.every((id) => others.includes(id)))

  return isSameList(a.voters, b.voters) && isSameList(a.outgoing, b.outgoing)
}

/**
 * Returns the electorates of the _open_ slots. Those are the α slots after the last decided one, in which a leader may
 * propose. A candidate needs the support of a majority of each of these electorates to become the leader.
 */
export function openElectorates(state: MembershipHistory, alpha: number): readonly Electorate[] {
  const firstOpen = state.decided + 1
  const lastOpen = state.decided + alpha

  const electorates = [electorateAt(state, firstOpen, alpha)]
  for (const { index } of state.memberships) {
    const inForceFrom = index + alpha
    if (inForceFrom > firstOpen && inForceFrom <= lastOpen) electorates.push(electorateAt(state, inForceFrom, alpha))
  }
  return electorates
}

/** All members of these electorates. */
export function electorsOf(electorates: readonly Electorate[]): NodeId[] {
  const electors = new Set<NodeId>()
  for (const { voters, outgoing } of electorates) {
    for (const id of voters) electors.add(id)
    for (const id of outgoing) electors.add(id)
  }
  return [...electors].toSorted()
}

/** The outcome of a vote that needs a majority of each electorate. The vote is lost if an electorate is empty. */
export function voteResultOfAll(
  electorates: readonly Electorate[],
  votes: Readonly<Record<NodeId, boolean>>,
): VoteResult {
  let result: VoteResult = 'won'
  for (const electorate of electorates) {
    if (electorate.voters.length === 0) return 'lost'
    const outcome = voteResult(electorate, votes)
    if (outcome === 'lost') return 'lost'
    if (outcome === 'pending') result = 'pending'
  }
  return result
}

/**
 * Returns the membership to store in a snapshot whose last slot is `index`. The result is joint unless the
 * snapshot includes a slot of the new voters. Only that proves that the old ones have handed over (`awaitsHandOver`).
 */
export function membershipAt(state: MembershipHistory, index: Index, alpha: number): Membership {
  const [newest, previous] = newestTwoUpTo(state, index)
  const isInForce = index >= newest.index + alpha
  if (isInForce) return withoutOutgoing(newest.membership)
  return membershipDuringChange(previous, newest)
}

/**
 * Returns the membership that this member shows to the rest of Synod, with the slot in which it was chosen (`index`).
 *
 * After a change of voters, the result stays joint even when the change is in force. The old voters must first _hand
 * over_: a majority of the new voters must learn all slots that the old voters decided. If the old voters left earlier,
 * those values could leave with them. `settled` is true once the old voters are no longer needed.
 */
export function activeMembership(
  state: MembershipHistory & Pick<MultiPaxosState, 'stable'>,
  alpha: number,
): MultiPaxosState['activeMembership'] {
  const [newest, previous] = newestTwoUpTo(state, state.decided)
  const { index } = newest
  const lastSlotOfOldVoters = index + alpha - 1
  // `stable` is the slot up to which a majority of the new voters has decided.
  const isHandedOver = Math.min(state.decided, state.stable) >= lastSlotOfOldVoters
  if (isHandedOver) return { index, membership: withoutOutgoing(newest.membership), settled: true }

  const membership = membershipDuringChange(previous, newest)
  return { index, membership, settled: !isJoint(membership) }
}

/**
 * Whether this is the first slot of new voters, and the old ones have not handed over yet. The leader proposes nothing
 * there meanwhile. So a member that has decided the slot knows that the old voters may leave, even after a restart.
 */
export function awaitsHandOver(
  state: MembershipHistory & Pick<MultiPaxosState, 'stable'>,
  slot: Index,
  alpha: number,
): boolean {
  const [newest] = newestTwoUpTo(state, state.decided)

  // A joint membership comes from a snapshot, which does not say in which slot it was chosen. Any of the next α slots may
  // be the first of the new voters, so each waits until they have decided the one before it.
  const mayBeFirstSlot = isJoint(newest.membership) && slot > newest.index && slot < newest.index + alpha
  if (mayBeFirstSlot) return state.stable < slot - 1

  const isFirstSlot = slot === newest.index + alpha
  return isFirstSlot && !activeMembership(state, alpha).settled
}

/** Returns the membership that applies during the change from `previous` to `newest`. It is joint if voters change. */
function membershipDuringChange(previous: PlacedMembership | undefined, { membership }: PlacedMembership): Membership {
  // A membership that came from a snapshot may be joint already.
  if (isJoint(membership)) return membership
  if (previous === undefined || !changesVoters(previous.membership, membership)) return membership
  return jointMembership(withoutOutgoing(previous.membership), membership)
}

/**
 * A change of voters completes only as the log grows. So that it need not wait for clients' commands, the leader fills
 * the log with no-ops. Returns the last slot to fill, or 0 if the newest membership did not change the voters.
 *
 * For a change that was chosen in slot i, the result is i + 2α. The first α slots bring the change into force. The
 * other α are for a member that installs a snapshot from one of those first slots. Such a snapshot is joint, and the
 * member uses the joint electorate for the α slots after the snapshot (see `electorateAt`).
 */
export function noOpsThrough({ memberships }: MembershipHistory, alpha: number): Index {
  const newest = memberships.at(-1) ?? noMembers
  const previous = memberships.at(-2)
  const isChange =
    isJoint(newest.membership) || (previous !== undefined && changesVoters(previous.membership, newest.membership))
  return isChange ? newest.index + 2 * alpha : 0
}

/** Returns the newest membership that was chosen in slot `index` or earlier, and the membership before that one. */
function newestTwoUpTo(
  { memberships }: MembershipHistory,
  index: Index,
): readonly [newest: PlacedMembership, previous: PlacedMembership | undefined] {
  const position = memberships.findLastIndex((placed) => placed.index <= index)
  // A member that has lost its snapshot may know only memberships from later slots. It uses the oldest of those.
  if (position < 0) return [memberships[0] ?? noMembers, undefined]
  return [present(memberships[position], 'the membership was found'), memberships[position - 1]]
}

/**
 * Whether two successive memberships have different voters. Lists of voters are sorted, so they are compared element by
 * element. Replacing the empty placeholder of an added member does not count as a change.
 */
function changesVoters({ voters: before }: Membership, { voters: after }: Membership): boolean {
  if (before === after || before.length === 0) return false
  return before.length !== after.length || before.some((id, i) => id !== after[i])
}

/** Combines the memberships before and after a change into a joint one. */
function jointMembership(before: Membership, after: Membership): Membership {
  const outgoing = before.voters
  // A learner receives the log but does not vote. A voter that is being demoted to a learner must still vote as one of
  // the old voters, so it waits in `learnersNext` until the change is complete.
  const demoted = after.learners.filter((id) => outgoing.includes(id))
  const members = new Set([...membersOf(after), ...outgoing])
  // `contacts` maps each member's ID to its metadata, such as its addresses.
  const contacts = Object.entries({ ...before.contacts, ...after.contacts }).filter(([id]) => members.has(id))

  return {
    voters: after.voters,
    outgoing,
    learners: after.learners.filter((id) => !outgoing.includes(id)),
    learnersNext: demoted,
    // The joint phase ends by itself, without a command from an operator.
    autoLeave: true,
    // The learners that will be promoted to voters once they have caught up.
    joining: after.joining,
    contacts: Object.fromEntries(contacts),
  }
}

/**
 * Completes a joint membership: drops the old voters and their contacts, and makes the demoted voters learners. Any
 * other membership is returned as it is.
 */
function withoutOutgoing(membership: Membership): Membership {
  if (!isJoint(membership)) return membership

  const { voters, learners, learnersNext, joining, contacts } = membership
  const roles = { voters, outgoing: [], learners: [...learners, ...learnersNext].toSorted(), learnersNext: [] }
  const completed: Membership = { ...roles, autoLeave: false, joining, contacts }

  const remainingMembers = membersOf(completed)
  const remainingContacts = Object.entries(contacts).filter(([id]) => remainingMembers.includes(id))
  return { ...completed, contacts: Object.fromEntries(remainingContacts) }
}
