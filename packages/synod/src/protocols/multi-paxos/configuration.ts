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

// Which members decide which slot. A slot's _electorate_ is the set of voters whose majority chooses its value. A
// membership that is chosen in slot i governs the slots from i + α on. With α = 3:
//
//   slot         4     5     6     7     8
//   value        ...   new   ...   ...   ...
//   electorate   old   old   old   old   new
//
// A slot is _open_ if a leader may propose in it, so up to α slots after the last decided one. While both sets of
// voters matter, the rest of Synod is shown a _joint_ membership, with the old voters as `outgoing`.

type Configured = Pick<MultiPaxosState, 'memberships' | 'decided'>

const noMembers: PlacedMembership = { index: 0, membership: simpleMembership([]) }

/**
 * The voters whose majority decides a slot: those of the latest membership chosen at least α slots earlier ("Paxos Made
 * Simple", §3). If a snapshot was taken during a change, its joint membership applies for the next α slots. That is
 * safe, because it requires both majorities, including the correct one.
 */
export function electorateAt({ memberships }: Configured, slot: Index, alpha: number): Electorate {
  const first = firstNonEmpty(memberships)
  for (let i = memberships.length - 1; i >= first; i--) {
    const placed = present(memberships[i], 'the loop stays inside the list')
    // Use the newest membership that is in force. If none is, the oldest known one applies, with its outgoing voters.
    const isInForce = slot >= placed.index + alpha
    if (!isInForce && i > first) continue

    const { voters, outgoing } = placed.membership
    return isInForce ? { voters, outgoing: [] } : { voters, outgoing }
  }
  return noMembers.membership
}

/** Called for every read. The lists are usually the same objects, so that is tested first. */
export function isSameElectorate(a: Electorate, b: Electorate): boolean {
  const isSameList = (ids: readonly NodeId[], others: readonly NodeId[]): boolean =>
    ids === others || (ids.length === others.length && ids.every((id) => others.includes(id)))

  return isSameList(a.voters, b.voters) && isSameList(a.outgoing, b.outgoing)
}

/**
 * The position of the first membership that has voters. An added member starts with an empty one, and learns the
 * initial members from the first slot.
 */
function firstNonEmpty([first, next]: readonly PlacedMembership[]): number {
  return first?.membership.voters.length === 0 && next !== undefined ? 1 : 0
}

/** The electorates of all slots that may be open. A leader needs promises from a majority of each. */
export function openElectorates(state: Configured, alpha: number): readonly Electorate[] {
  const electorates = [electorateAt(state, state.decided + 1, alpha)]
  for (const { index } of state.memberships) {
    const from = index + alpha
    if (from > state.decided + 1 && from <= state.decided + alpha) electorates.push(electorateAt(state, from, alpha))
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

/** The outcome of a vote that needs a majority of each electorate. An empty electorate never has one. */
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

/** The latest membership decided up to `index`, and the one before it. */
function newestAt(
  { memberships }: Configured,
  index: Index,
): readonly [PlacedMembership, PlacedMembership | undefined] {
  const at = memberships.findLastIndex((placed) => placed.index <= index)
  // A member whose snapshot is lost may know only a later membership, and uses that.
  if (at < 0) return [memberships[0] ?? noMembers, undefined]
  return [present(memberships[at], 'the membership was found'), memberships[at - 1]]
}

/** Whether two successive memberships have different voters. It runs in every tick, so it allocates no lists. */
function changesVoters({ voters: before }: Membership, { voters: after }: Membership): boolean {
  if (before === after || before.length === 0) return false
  return before.length !== after.length || before.some((id, i) => id !== after[i])
}

/** The membership for a snapshot at `index`. It is joint with the previous one until it applies to the next slot. */
export function membershipAt(state: Configured, index: Index, alpha: number): Membership {
  const [newest, before] = newestAt(state, index)
  const { membership } = newest
  const isInForce = index + 1 >= newest.index + alpha

  if (isJoint(membership)) return isInForce ? withoutOutgoing(membership) : membership
  if (isInForce || before === undefined || !changesVoters(before.membership, membership)) return membership
  return joint(withoutOutgoing(before.membership), membership)
}

/**
 * The membership that this member uses. Like `membershipAt`, but it stays joint until a quorum of the new voters has
 * decided the last slot of the old ones. `state.stable` is how far that quorum has decided. In the result, `settled`
 * means that the old voters are no longer needed.
 */
export function activeMembership(
  state: Configured & Pick<MultiPaxosState, 'stable'>,
  alpha: number,
): MultiPaxosState['activeMembership'] {
  const [{ index, membership }, before] = newestAt(state, state.decided)
  const isStable = Math.min(state.decided, state.stable) >= index + alpha - 1

  if (isJoint(membership))
    return { index, membership: isStable ? withoutOutgoing(membership) : membership, settled: isStable }
  if (isStable || before === undefined || !changesVoters(before.membership, membership))
    return { index, membership, settled: true }
  return { index, membership: joint(withoutOutgoing(before.membership), membership), settled: false }
}

/**
 * After a change of voters, the leader fills slots with no-ops up to this one. It is 0 if the voters did not change. A
 * snapshot taken in the α slots before the change takes effect is joint for α more slots, which makes 2α in all.
 */
export function noOpsThrough({ memberships }: Configured, alpha: number): Index {
  const newest = memberships.at(-1) ?? noMembers
  const before = memberships.at(-2)
  const isChange =
    isJoint(newest.membership) || (before !== undefined && changesVoters(before.membership, newest.membership))
  return isChange ? newest.index + 2 * alpha : 0
}

/** The new voters, and the old ones until they are no longer needed. */
function joint(before: Membership, after: Membership): Membership {
  const outgoing = before.voters
  // A voter that is demoted still votes in the old half, so it becomes a learner only afterwards.
  const staged = after.learners.filter((id) => outgoing.includes(id))
  const members = new Set([...membersOf(after), ...outgoing])
  const contacts = Object.entries({ ...before.contacts, ...after.contacts }).filter(([id]) => members.has(id))

  return {
    voters: after.voters,
    outgoing,
    learners: after.learners.filter((id) => !outgoing.includes(id)),
    learnersNext: staged,
    autoLeave: true,
    joining: after.joining,
    contacts: Object.fromEntries(contacts),
  }
}

/** The new half of a joint membership, without the metadata of the members that leave. */
function withoutOutgoing(membership: Membership): Membership {
  if (!isJoint(membership)) return membership

  const { voters, learners, learnersNext, joining, contacts } = membership
  const settled = { voters, outgoing: [], learners: [...learners, ...learnersNext].toSorted(), learnersNext: [] }
  const members = membersOf({ ...settled, autoLeave: false, joining, contacts })
  const known = Object.entries(contacts).filter(([id]) => members.includes(id))
  return { ...settled, autoLeave: false, joining, contacts: Object.fromEntries(known) }
}
