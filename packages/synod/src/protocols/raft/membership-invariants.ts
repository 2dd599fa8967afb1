import { isJoint, isSameMembership, membersOf } from '../../core/index.ts'
import type { Index, Invariant, Membership, NodeId, SnapshotId } from '../../core/index.ts'
import { membershipText, trackNewEntries } from './invariant-helpers.ts'
import { entryAt, lastIndex, membershipOf, newestMembership } from './log.ts'
import type { PlacedMembership } from './messages.ts'
import type { Role } from './state.ts'
import type { RaftNode, WatchedState } from './watched-state.ts'

// The safety properties of Raft's membership changes. "Ongaro" cites the dissertation on Raft.
//
// An invariant's `watch` is called once per run, and holds what the invariant remembers. It returns the check, which is
// called after each event with the node that handled it, and returns a description of the violation or undefined. The
// `precondition` says whether a bug could violate the invariant in this state, and is used only for statistics.
//
// `state.memberships` lists a node's memberships in log order, each with the index of its entry. The last one is in
// effect. While the voters change, a membership is _joint_: it has the new `voters`, and the old ones in `outgoing`.
// On a leader, `state.termStart` is the index of the first entry of its term. A snapshot has replaced the entries up to
// `state.compacted.index`.

/**
 * A node that is not a voter in the last committed membership, nor in any later one, does not campaign (Ongaro
 * §4.2.2). Such nodes are learners and removed members.
 */
export const onlyVotersCampaign: Invariant<RaftNode> = {
  name: 'only voters campaign',
  precondition: ({ id, state }) => state.commitIndex > 0 && !isPossibleVoter(state, id),
  watch: () => {
    const previousRoles = new Map<NodeId, Role>()
    return ({ id, state }) => {
      const previousRole = previousRoles.get(id)
      previousRoles.set(id, state.role)
      if (state.role === 'follower' || state.role === previousRole || isPossibleVoter(state, id)) return undefined
      return `${id} becomes ${state.role}, but is not a voter in ${membershipText(membershipOf(state))}`
    }
  },
}

/** Whether the node votes in the last committed membership, or in a later one. */
function isPossibleVoter({ memberships, commitIndex }: WatchedState, id: NodeId): boolean {
  const committed = memberships.findLastIndex(({ index }) => index <= commitIndex)
  return memberships.some(
    ({ membership: { voters, outgoing } }, i) => i >= committed && (voters.includes(id) || outgoing.includes(id)),
  )
}

/** A leader that is not a voter in the committed membership has stepped down (Ongaro §4.2.2). */
export const removedLeaderStepsDown: Invariant<RaftNode> = {
  name: 'a removed leader goes',
  precondition: ({ id, state }) => state.role === 'leader' && !membershipOf(state).voters.includes(id),
  watch:
    () =>
    ({ id, state }) => {
      if (state.role !== 'leader') return undefined
      const { index, membership } = newestMembership(state)
      if (membership.voters.includes(id) || membership.outgoing.includes(id)) return undefined
      // It may go on leading until both its removal and the first entry of its term are committed.
      if (state.commitIndex < Math.max(index, state.termStart)) return undefined
      return `${id} leads, but is not a voter in ${membershipText(membership)}, committed at ${index}`
    },
}

/**
 * Any quorum of a membership overlaps with any quorum of the next one. The check allows only the kinds of change that
 * guarantee this, which `isStep` lists.
 */
export const stepByStep: Invariant<RaftNode> = {
  name: 'memberships change step by step',
  precondition: ({ state }) => changesVoters(state),
  watch: () => {
    const newestChecked = new Map<NodeId, PlacedMembership>()
    return ({ id, state: { memberships } }) => {
      const newest = memberships.at(-1)
      if (newest === undefined || newestChecked.get(id) === newest) return undefined

      newestChecked.set(id, newest)
      for (const [i, { index, membership }] of memberships.entries()) {
        const before = memberships[i - 1]
        // Skip a membership at index 0. A member that was added later, or has lost its log, starts with whichever
        // membership it knows, so the first one in its log need not follow from that.
        if (before === undefined || before.index === 0 || isStep(before.membership, membership)) continue
        return `${id} goes from ${membershipText(before.membership)} to ${membershipText(membership)} at ${index}`
      }
      return undefined
    }
  },
}

/** Whether the newest membership has other voters than the one before it. */
function changesVoters({ memberships }: WatchedState): boolean {
  const before = memberships.at(-2)?.membership.voters ?? []
  const after = memberships.at(-1)?.membership.voters ?? []
  return before.length > 0 && before.join() !== after.join()
}

/** Whether `after` may directly follow `before` (Ongaro §4.1 and §4.3). */
function isStep(before: Membership, after: Membership): boolean {
  const same = (some: readonly NodeId[], others: readonly NodeId[]): boolean => some.join() === others.join()

  // A joint phase begins with the previous voters as its outgoing ones.
  if (isJoint(after) && !isJoint(before)) return same(after.outgoing, before.voters)

  // A joint phase continues with the same two groups of voters, or ends with its new ones.
  if (isJoint(before))
    return same(after.voters, before.voters) && (!isJoint(after) || same(after.outgoing, before.outgoing))

  // Without a joint phase, at most one voter may be added or removed.
  const removed = before.voters.filter((id) => !after.voters.includes(id))
  const added = after.voters.filter((id) => !before.voters.includes(id))
  return removed.length + added.length <= 1
}

/**
 * A leader appends a membership only when both the previous one and an entry of its own term are committed (Ongaro
 * §4.1, and its correction of 2015).
 */
export const oneChangeAtATime: Invariant<RaftNode> = {
  name: 'one membership change at a time',
  precondition: ({ state }) => state.role === 'leader' && newestMembership(state).index > 1,
  watch: () => {
    const previousIndexes = new Map<NodeId, Index>()
    return ({ id, state }) => {
      const { index } = newestMembership(state)
      const previousIndex = previousIndexes.get(id)
      previousIndexes.set(id, index)

      // Check only a membership that this leader has just appended. Entry 1 is exempt: it repeats the initial
      // membership.
      if (state.role !== 'leader' || index === previousIndex || index <= 1) return undefined
      const isOwnEntry = index > state.compacted.index && entryAt(state, index).term === state.currentTerm
      if (!isOwnEntry) return undefined

      if (state.commitIndex < state.termStart)
        return `${id} changes the membership at ${index} before an entry of term ${state.currentTerm} is committed`
      const uncommitted = state.memberships.find((placed) => placed.index > state.commitIndex && placed.index < index)
      if (uncommitted === undefined) return undefined
      return `${id} changes the membership at ${index}, but the change at ${uncommitted.index} is not committed`
    }
  },
}

/**
 * A member's list of memberships agrees with its log. Each membership in the list has its entry, unless that is
 * compacted. Each membership entry is in the list.
 */
export const membershipsOfTheLog: Invariant<RaftNode> = {
  name: 'memberships of the log',
  precondition: ({ state }) => newestMembership(state).index > 1,
  watch: () => {
    // Runs a check on each entry that a node's log has gained since its last event, and returns the first violation.
    const checkNewEntries = trackNewEntries()
    return (node) => {
      const { id, state } = node
      for (const { index, membership } of state.memberships) {
        if (index <= state.compacted.index) continue
        const entry = index <= lastIndex(state) ? entryAt(state, index).membership : undefined
        if (isSameMembership(entry, membership)) continue
        return `${id} uses the membership "${membershipText(membership)}" from entry ${index}, but has no such entry`
      }

      return checkNewEntries(node, (index, { membership }) => {
        const isKnown = membership === undefined || state.memberships.some((placed) => placed.index === index)
        return isKnown ? undefined : `${id} does not use the membership at ${index}`
      })
    }
  },
}

/** A cache for `fullText`. Memberships never change, and there are few. */
const fullTexts = new WeakMap<Membership, string>()

/** Like `membershipText`, but with each member's metadata. Two memberships are equal exactly if these texts are. */
function fullText(membership: Membership): string {
  let text = fullTexts.get(membership)
  if (text === undefined) {
    const { contacts } = membership
    const ids = Object.keys(contacts).toSorted()
    text = [membershipText(membership), ...ids.map((id) => `${id} at ${contacts[id]}`)].join(', ')
    fullTexts.set(membership, text)
  }
  return text
}

/** A snapshot has the membership that was committed at its index, not a later one from its writer's log. */
export const snapshotMembership: Invariant<RaftNode> = {
  name: 'membership of a snapshot',
  precondition: ({ state }) => state.snapshot !== undefined,
  watch: () => {
    /** The text of each committed membership, by its index. */
    const decided = new Map<Index, string>()
    /** The snapshot that was last checked on each node. */
    const checked = new Map<NodeId, SnapshotId>()
    return ({ id, state }) => {
      for (const { index, membership } of state.memberships) {
        // Collect the committed memberships, but only those whose index is really that of their entry. Suppose that
        // entry 4 changes the membership, and a node then installs a snapshot at 9. That node lists the membership with
        // the index 9. So take only those that are still in the log, and the cluster's initial one at index 0. An added
        // node has an empty membership at index 0, which does not count.
        const hasExactIndex = index > state.compacted.index || (index === 0 && membership.voters.length > 0)
        const isNewlyCommitted = index <= state.commitIndex && !decided.has(index)
        if (hasExactIndex && isNewlyCommitted) decided.set(index, fullText(membership))
      }

      // Compare each new snapshot with the last committed membership at or before its index.
      const { snapshot } = state
      if (snapshot === undefined || checked.get(id) === snapshot) return undefined
      checked.set(id, snapshot)

      const lastChangeInSnapshot = Math.max(...[...decided.keys()].filter((index) => index <= snapshot.index))
      const actual = fullText(snapshot.membership)
      const expected = decided.get(lastChangeInSnapshot)
      // A run may begin with a disk that already has a snapshot, whose membership was never seen in a log.
      if (expected === undefined || actual === expected) return undefined
      return `${id} has a snapshot at ${snapshot.index} with "${actual}"; decided was "${expected}"`
    }
  },
}

/**
 * A leader tracks the members of the newest membership, itself included, and removed members until they have learned of
 * their removal. It tracks no other nodes.
 */
export const leaderTracksMembers: Invariant<RaftNode> = {
  name: 'a leader follows its members',
  precondition: ({ state }) => state.role === 'leader',
  watch: () => {
    /** A cache of the IDs in each membership. */
    const members = new WeakMap<Membership, ReadonlySet<NodeId>>()
    return ({ id, state }) => {
      if (state.role !== 'leader') return undefined

      const membership = membershipOf(state)
      let expected = members.get(membership)
      if (expected === undefined) {
        expected = new Set(membersOf(membership))
        members.set(membership, expected)
      }

      // `progress` has an entry for each node that the leader tracks. `removedPeer` marks that of a removed member.
      for (const other in state.progress) {
        const isRemoved = state.progress[other]?.removedPeer !== undefined
        const isMember = expected.has(other) || other === id
        if (isMember && isRemoved) return `${id} tracks ${other} as removed, but it is a member`
        if (!isMember && !isRemoved) return `${id} tracks ${other}, which is not a member`
      }

      for (const other of expected) if (state.progress[other] === undefined) return `${id} does not track ${other}`
      return state.progress[id] === undefined ? `${id} does not track itself` : undefined
    }
  },
}
