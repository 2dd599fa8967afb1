import {
  committedIndex,
  isSameMembership,
  present,
  simpleMembership,
  voteResult,
  type Index,
  type Membership,
  type NodeId,
  type SnapshotId,
  type Term,
  type VoteResult,
} from '../../core/index.ts'
import type { Entry, PlacedMembership, Position } from './messages.ts'
import type { RaftState } from './state.ts'

// Queries and edits of Raft's in-memory log, and of the memberships in it. "Ongaro" cites the dissertation on Raft.
//
// Indexes start at 1. Old entries are compacted away, and `state.log` holds only those after `state.compacted`. For
// example, if `compacted.index` is 10, then `log[0]` is entry 11.
//
// `state.memberships` lists the membership in effect at `compacted`, and then those in the log. Each is _placed_: it
// comes with the index of its entry.

// The parts of a state that some of these functions need.
type Log = Pick<RaftState, 'log' | 'compacted'>
type Memberships = Pick<RaftState, 'memberships' | 'commitIndex'>

/** The index of the last entry, or of the last compacted one if there is none. */
export function lastIndex(state: Log): Index {
  return state.compacted.index + state.log.length
}

/** The term at an index. It is known for the entries in the log and the last compacted one, and otherwise undefined. */
export function termAt(state: Log, index: Index): Term | undefined {
  const offset = index - state.compacted.index
  if (offset === 0) return state.compacted.term
  // Test the offset first. In V8, reading an array at a negative index is slow, and makes later reads slow too.
  return offset > 0 ? state.log[offset - 1]?.term : undefined
}

/** The position of the last entry. */
export function lastPosition(state: RaftState): Position {
  return { index: lastIndex(state), term: state.log.at(-1)?.term ?? state.compacted.term }
}

/** The entry at an index of the log. */
export function entryAt(state: Log, index: Index): Entry {
  return present(state.log[index - state.compacted.index - 1], 'the log holds the entry')
}

const entryOverheadBytes = 64

/** The size of an entry, for enforcing limits: its command plus an estimate of the overhead. */
export function entryBytes(entry: Entry): number {
  return entryOverheadBytes + (entry.command?.bytes.length ?? 0)
}

/**
 * The first index with a term of at least `term`, or the index after the last entry if there is none. A binary search
 * finds it, because terms never decrease along a log.
 */
export function firstIndexOfTermOrLater(state: RaftState, term: Term): Index {
  let low = 0
  let high = state.log.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (present(state.log[middle], 'a binary search stays inside the log').term >= term) high = middle
    else low = middle + 1
  }
  return state.compacted.index + low + 1
}

/** Returns as many entries from index `first` on as fit into `maxBytes`, but at least one, and their total size. */
export function entriesFrom(state: RaftState, first: Index, maxBytes: number): { entries: Entry[]; bytes: number } {
  const start = first - state.compacted.index - 1
  let end = start
  let bytes = 0
  for (let entry = state.log[end]; entry !== undefined; entry = state.log[++end]) {
    const size = entryBytes(entry)
    const isFirst = end === start
    if (!isFirst && bytes + size > maxBytes) break
    bytes += size
  }
  return { entries: state.log.slice(start, end), bytes }
}

/** Drops every entry after `index`, with the memberships in them. */
export function truncateAfter(state: RaftState, index: Index): void {
  const length = index - state.compacted.index
  // Most appends truncate nothing, and setting a length is slow even then.
  if (length < state.log.length) state.log.length = length

  // The first membership always stays, because it comes from before the log.
  while (state.memberships.length > 1 && present(state.memberships.at(-1), 'a membership').index > index) {
    state.memberships.pop()
  }
}

/** Appends entries to the log. A membership takes effect as soon as it is appended (Ongaro §4.1). */
export function append(state: RaftState, entries: readonly Entry[]): void {
  for (const entry of entries) {
    state.log.push(entry)
    if (entry.membership !== undefined) {
      state.memberships.push({ index: lastIndex(state), membership: entry.membership })
      if (lastIndex(state) === 1) correctInitialMembership(state, entry.membership)
    }
  }
}

/**
 * Replaces the initial membership with the one in the log's first entry, which is the cluster's original membership.
 *
 * A member that has lost its log starts with the latest membership that it knew, and then receives the log from the
 * beginning. Without the correction, the first entry would seem to remove all members that were added since.
 */
function correctInitialMembership({ memberships }: RaftState, membership: Membership): void {
  const [first] = memberships
  // A newly added member starts with an empty membership, which needs no correction.
  if (first === undefined || first.membership.voters.length === 0) return
  if (!isSameMembership(first.membership, membership)) memberships[0] = { index: 0, membership }
}

/** Drops every entry up to `through`, which must be in the log. */
export function compactThrough(state: RaftState, through: Index): void {
  const term = present(termAt(state, through), `the log holds entry ${through}`)
  state.log.splice(0, through - state.compacted.index)
  state.compacted = { index: through, term }

  // Keep the membership that is in effect at `through`, and all later ones.
  while ((state.memberships[1]?.index ?? Infinity) <= through) state.memberships.shift()
}

/** Replaces the log with an empty one that starts after `base`, with the membership in effect there. */
export function beginAfter(state: RaftState, base: Position, membership: PlacedMembership): void {
  state.log = []
  state.compacted = base
  state.memberships = [membership]
}

/** The position of a snapshot's last entry. Without a snapshot, it is the position before the first entry. */
export function positionOf(snapshot: SnapshotId | undefined): Position {
  return snapshot === undefined ? { index: 0, term: 0 } : { index: snapshot.index, term: snapshot.term }
}

const noMembers = simpleMembership([])
/** Stands in for the membership until the first record is restored. */
const placeholder: PlacedMembership = { index: 0, membership: noMembers }

/** The membership in effect, with its index. It is the latest one in the log, even if uncommitted (Ongaro §4.1). */
export function newestMembership(state: Memberships): PlacedMembership {
  return state.memberships.at(-1) ?? placeholder
}

/** The membership in effect, without its index. */
export function membershipOf(state: Memberships): Membership {
  return newestMembership(state).membership
}

/** The membership in effect at an index that is not compacted. */
export function membershipAt(state: RaftState, index: Index): Membership {
  return state.memberships.findLast((placed) => placed.index <= index)?.membership ?? noMembers
}

/** The memberships that may end up in effect: the last committed one, and all later ones. */
export function openMemberships(state: Memberships): readonly PlacedMembership[] {
  const lastCommitted = state.memberships.findLastIndex(({ index }) => index <= state.commitIndex)
  return state.memberships.slice(Math.max(0, lastCommitted))
}

/**
 * Whether a node may start an election. Voters may. So may a voter whose removal is not committed yet: it may have the
 * only copy of that entry, in which case no other node can be elected (Ongaro §4.2.2). Its own vote does not count.
 */
export function mayCampaign(state: Memberships, id: NodeId): boolean {
  return openMemberships(state).some(
    ({ membership }) => membership.voters.includes(id) || membership.outgoing.includes(id),
  )
}

/** Whether a member counts in quorums. While the voters are changing, the old (`outgoing`) ones count too. */
export function isVoter(state: RaftState, id: NodeId): boolean {
  const { voters, outgoing } = membershipOf(state)
  return voters.includes(id) || outgoing.includes(id)
}

/** The outcome of an election or quorum check under the current membership. */
export function quorumVotes(state: RaftState, votes: Readonly<Record<NodeId, boolean>>): VoteResult {
  return voteResult(membershipOf(state), votes)
}

/** The highest number, such as a log index, that a quorum of the current voters has reached. */
export function quorumReached(state: RaftState, reached: (voter: NodeId) => number | undefined): number {
  // Despite its name, `committedIndex` works for any number that only grows.
  return committedIndex(membershipOf(state), reached)
}
