import type { SituationNode, SystemProperty } from '../../explorer/index.ts'
import { raftInvariants, type Message, type RaftState } from '../../protocols/raft/index.ts'
import { anyNode, inOneSituation, watchedNodes, type WatchedNode } from '../model-checking/properties.ts'
import { onEitherDisk } from '../log-engine/model/engine-properties.ts'
import { violationOf, type EnginePast } from '../log-engine/model/engine-past.ts'
import { anyChangedWithoutQuorum, anyElectedWithoutQuorum, termAt, type GlobalState } from './quorum-properties.ts'

// The properties that `synod explore raft` checks in each global state, or _situation_. A situation has each server's
// `state` in memory, and the `durable` state on its disk. It also has a `history`, with facts about the path that led
// to it, such as the leader of each term.
//
// A property of the kind `always` must hold in every situation, and its `broken` or `brokenHistory` describes a
// violation. One of the kind `sometimes` must be `seen` in at least one, which shows that the search is wide enough.

type RaftInvariant = (typeof raftInvariants)[number]

/** The invariants that compare several servers in one state. */
const stateInvariants: ReadonlySet<string> = new Set([
  'election safety',
  'log matching',
  'state machine safety',
  'leader completeness',
  'durable quorum',
])

/** The properties that are checked on each global state. */
export const raftProperties: readonly SystemProperty<RaftState, Message, EnginePast>[] = [
  // The history of a state notes violations as they happen, and `violationOf` reads those of one kind.
  { kind: 'always', name: 'election safety, state machine safety', brokenHistory: violationOf('safety') },
  { kind: 'always', name: 'reads are linearizable', brokenHistory: violationOf('reads') },
  ...raftInvariants.filter(({ name }) => stateInvariants.has(name)).map(asProperty),
  // These two are about disks, which a search may damage. `onEitherDisk` reports a violation only if it also occurs
  // with the damaged disk's earlier contents.
  onEitherDisk({ name: 'elected by a quorum', broken: anyElectedWithoutQuorum }),
  onEitherDisk({ name: 'durable membership', broken: anyChangedWithoutQuorum }),
  { kind: 'sometimes', name: 'a leader', seen: anyNode(({ role }) => role === 'leader') },
  { kind: 'sometimes', name: 'an entry is decided', seen: anyNode(({ commitIndex }) => commitIndex > 0) },
  // The entry at index 1 is the first leader's no-op.
  { kind: 'sometimes', name: 'a command is decided', seen: anyNode(({ commitIndex }) => commitIndex > 1) },
  { kind: 'sometimes', name: 'leaders of two terms', seen: twoLeaders },
  { kind: 'sometimes', name: 'an entry is overwritten', seen: ({ nodes }) => nodes.some(hasOverwrittenEntry) },
]

/**
 * Converts one of the simulator's invariants to a property. An invariant's `watch` creates a checker, which the
 * simulator shows one server after each event of a run. A search has no single run, so `inOneSituation` instead shows
 * it the servers of one situation, one after another.
 */
function asProperty(invariant: RaftInvariant): SystemProperty<RaftState, Message, EnginePast> {
  if (invariant.name !== 'durable quorum') return inOneSituation(invariant, followersFirst)

  // "Durable quorum" demands that a quorum has each committed entry on disk. It needs two allowances: for a membership
  // change in progress, and for a damaged disk, which would violate it through no fault of Raft.
  return onEitherDisk(inOneSituation(byEitherMembership(invariant), followersFirst))
}

/** The state in Figure 8 (d) of the Raft paper: an earlier term's entry can be lost although a majority has it. */
export const majorityOverruled: SystemProperty<RaftState, Message, EnginePast> = {
  kind: 'sometimes',
  name: 'a new leader lacks an entry that a majority has stored (Figure 8)',
  seen: ({ nodes }) => {
    const states = nodes.map(({ state }) => state)
    const newestTerm = Math.max(...states.map(({ currentTerm }) => currentTerm))
    const leader = states.find(({ role, currentTerm }) => role === 'leader' && currentTerm === newestTerm)
    return leader !== undefined && lacksEntryOfMajority(leader, states)
  },
}

/** Whether some entry is in the logs of a majority, but not in the leader's log or snapshot. */
function lacksEntryOfMajority(leader: RaftState, states: readonly RaftState[]): boolean {
  return states.some(({ log, compacted }) =>
    log.some(({ term }, offset) => {
      const index = compacted.index + offset + 1
      if (index <= leader.compacted.index || termAt(leader, index) === term) return false

      const holders = states.filter((state) => termAt(state, index) === term)
      return 2 * holders.length > states.length
    }),
  )
}

/**
 * Adapts an invariant about quorums to a single state. Suppose that a leader has appended a membership that is not
 * committed yet. The state does not show whether the leader's last commit came before or after that, and so which
 * membership's quorum it needed. The invariant is therefore violated only if it fails under both.
 *
 * For example, a has committed an entry with b among the voters a, b and c, and then appends a membership that adds d.
 * Two of four would be no quorum, but two of three were one, so the invariant holds.
 */
function byEitherMembership({ name, watch }: RaftInvariant): RaftInvariant {
  return {
    name,
    watch: () => {
      // Two instances of the invariant: one sees each node as it is, and one without its uncommitted memberships.
      const byNewest = watch()
      const byCommitted = watch()

      return (node, nodes) => {
        const { state } = node
        const committedMemberships = state.memberships.filter(({ index }) => index <= state.commitIndex)
        const asIfNotAppended = { ...node, state: { ...state, memberships: committedMemberships } }

        // Report a violation only if both find one. Both must run in any case, because a checker compares a node with
        // those that it has seen before.
        const violationUnderNewest = byNewest(node, nodes)
        const violationUnderCommitted = byCommitted(asIfNotAppended, nodes)
        return violationUnderNewest === undefined ? undefined : violationUnderCommitted
      }
    },
  }
}

/** Caches each state's sorted nodes, which several properties need. */
const sortedNodes = new WeakMap<GlobalState, readonly WatchedNode<RaftState>[]>()

/**
 * Sorts the nodes: followers first, and then the leaders by term. An invariant compares each node with those that it
 * has seen before, so it must see a leader after the nodes whose entries that leader should have.
 */
function followersFirst(situation: GlobalState): readonly WatchedNode<RaftState>[] {
  const known = sortedNodes.get(situation)
  if (known !== undefined) return known

  const leaderTerm = ({ state }: WatchedNode<RaftState>): number => (state.role === 'leader' ? state.currentTerm : 0)
  const nodes = watchedNodes(situation).toSorted((a, b) => leaderTerm(a) - leaderTerm(b))
  sortedNodes.set(situation, nodes)
  return nodes
}

function twoLeaders({ history: { leaders } }: GlobalState): boolean {
  return Object.keys(leaders).length > 1
}

/** The disk has an entry that was replaced in memory. */
function hasOverwrittenEntry({ state, durable }: SituationNode<RaftState>): boolean {
  return durable.log.some((entry, i) => state.log[i] !== undefined && state.log[i].term !== entry.term)
}
