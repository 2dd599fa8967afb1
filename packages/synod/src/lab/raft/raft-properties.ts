import type { Membership, NodeId } from '../../core/index.ts'
import type { Situation, SituationNode, StepProperty, SystemProperty } from '../../explorer/index.ts'
import { raftInvariants, type Message, type RaftState } from '../../protocols/raft/index.ts'
import { anyNode, betweenTwo, inOneSituation, watchedNodes, type WatchedNode } from '../model-checking/properties.ts'
import { onEitherDisk } from '../log-engine/model/engine-properties.ts'
import { violationOf, type EnginePast } from '../log-engine/model/engine-past.ts'

// The properties that `synod explore raft` checks. Most are the simulator's invariants (`raftInvariants`), which watch
// a whole run. A search has no single run, so an invariant is used in one of three ways:
//
// - `betweenTwo` shows it one server before and after a step.
// - `inOneSituation` shows it the servers of one global state, one after another.
// - An invariant that must remember more than that is not used. A function in this file restates it for a single state
//   or step, as `lostVote` does.
//
// A property of the kind `always` must hold in every state. One of the kind `sometimes` must hold in at least one,
// which shows that the bounds are wide enough to be interesting.
//
// While the voters change, a membership is "joint". It then has two halves, the new `voters` and the `outgoing` ones,
// and a quorum needs a majority of each. "Ongaro" is his dissertation, "Consensus: Bridging Theory and Practice".
//
// A function that checks a property returns a description of the violation, or undefined if there is none.

type RaftInvariant = (typeof raftInvariants)[number]
/** One global state of the search: all servers, and the history that led there. */
type GlobalState = Situation<RaftState, EnginePast>

/** The invariants that compare the states of one server before and after an event. */
const stepInvariants: ReadonlySet<string> = new Set([
  'leader append-only',
  'monotonicity',
  'one vote a term',
  'only voters campaign',
  'a removed leader goes',
  'one membership change at a time',
  'memberships change step by step',
  'memberships of the log',
  'a leader follows its members',
])

/** The invariants that compare several servers in one state. */
const stateInvariants: ReadonlySet<string> = new Set([
  'election safety',
  'log matching',
  'state machine safety',
  'leader completeness',
  'durable quorum',
])

/** The properties that compare a server before and after an event. */
export const raftSteps: readonly StepProperty<RaftState>[] = [
  ...raftInvariants.filter(({ name }) => stepInvariants.has(name)).map(betweenTwo<RaftState>),
  { name: 'a vote is kept in its term', broken: lostVote },
  { name: 'membership of a snapshot', broken: wrongSnapshotMembership },
]

/** The properties that are checked on each global state. */
export const raftProperties: readonly SystemProperty<RaftState, Message, EnginePast>[] = [
  // The history of a state notes violations as they happen, and `violationOf` reads those of one kind.
  { kind: 'always', name: 'election safety, state machine safety', brokenHistory: violationOf('safety') },
  { kind: 'always', name: 'reads are linearizable', brokenHistory: violationOf('reads') },
  ...raftInvariants
    .filter(({ name }) => stateInvariants.has(name))
    .map((invariant) => {
      if (invariant.name !== 'durable quorum') return inOneSituation(invariant, followersFirst)
      // "Durable quorum" demands that a quorum has each committed entry on disk. Damage to a disk would violate it
      // through no fault of Raft, so `onEitherDisk` also counts a damaged server for what its disk held before.
      return onEitherDisk(inOneSituation(byEitherMembership(invariant), followersFirst))
    }),
  onEitherDisk({ name: 'elected by a quorum', broken: anyElectedWithoutQuorum }),
  onEitherDisk({ name: 'durable membership', broken: anyChangedWithoutQuorum }),
  { kind: 'sometimes', name: 'a leader', seen: anyNode(({ role }) => role === 'leader') },
  { kind: 'sometimes', name: 'an entry is decided', seen: anyNode(({ commitIndex }) => commitIndex > 0) },
  // The entry at index 1 is the first leader's no-op.
  { kind: 'sometimes', name: 'a command is decided', seen: anyNode(({ commitIndex }) => commitIndex > 1) },
  { kind: 'sometimes', name: 'leaders of two terms', seen: twoLeaders },
  { kind: 'sometimes', name: 'an entry is overwritten', seen: ({ nodes }) => nodes.some(hasOverwrittenEntry) },
]

/** The coverage goal of Figure 8 (d), which shows why counting the replicas of an earlier term's entry is unsafe. */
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
 */
function byEitherMembership({ name, watch }: RaftInvariant): RaftInvariant {
  return {
    name,
    watch: () => {
      const byNewest = watch()
      const byCommitted = watch()

      return (node, nodes) => {
        const { state } = node
        const committedMemberships = state.memberships.filter(({ index }) => index <= state.commitIndex)
        const asIfNotAppended = { ...node, state: { ...state, memberships: committedMemberships } }

        // Both must see every node, because an invariant compares a node with those that it has seen before.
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

/** A vote is never erased within its term (Figure 2), not even in memory. */
function lostVote(before: SituationNode<RaftState>, after: SituationNode<RaftState>): string | undefined {
  const { currentTerm, votedFor } = before.state
  const now = after.state
  if (!before.up || votedFor === undefined) return undefined
  if (now.currentTerm !== currentTerm || now.votedFor === votedFor) return undefined

  return `${after.id} voted for ${votedFor} in term ${currentTerm}, and now for ${now.votedFor ?? 'nobody'}`
}

/** A snapshot has the membership that the log has at its index, and not a later one. */
function wrongSnapshotMembership(
  { state: before }: SituationNode<RaftState>,
  { id, state }: SituationNode<RaftState>,
): string | undefined {
  const { snapshot } = state
  if (snapshot === undefined || snapshot.index === before.snapshot?.index) return undefined
  // A snapshot from the leader covers entries that this server's log cannot confirm.
  if (snapshot.index > before.commitIndex) return undefined

  const expected = membershipAt(before, snapshot.index)
  if (JSON.stringify(expected) === JSON.stringify(snapshot.membership)) return undefined
  return `${id} has a snapshot at ${snapshot.index} with the voters ${snapshot.membership.voters.join(', ')}, which are not in force there`
}

function membershipAt({ memberships }: RaftState, index: number): Membership | undefined {
  return memberships.findLast((logged) => logged.index <= index)?.membership
}

/**
 * Each running leader must have the votes of a quorum of the membership that elected it (Ongaro §4.3). A single state
 * does not show all past votes, because a server forgets its vote when it enters a later term. So a server counts if
 * its disk has a vote for this leader in this term, or if it has moved on to a later term.
 */
function anyElectedWithoutQuorum({ nodes }: GlobalState): string | undefined {
  for (const node of nodes) {
    const broken = node.up && node.state.role === 'leader' ? electedWithoutQuorum(node, nodes) : undefined
    if (broken !== undefined) return broken
  }
  return undefined
}

function electedWithoutQuorum(
  { id, state }: SituationNode<RaftState>,
  nodes: GlobalState['nodes'],
): string | undefined {
  const { currentTerm, termStart } = state
  const mayHaveVoted = ({ durable }: SituationNode<RaftState>): boolean =>
    durable.currentTerm > currentTerm || (durable.currentTerm === currentTerm && durable.votedFor === id)

  const voted = nodes.filter(mayHaveVoted).map((node) => node.id)

  // `termStart` is the index of the leader's first entry, so the membership before it is the one that elected it.
  const { voters = [], outgoing = [] } = membershipAt(state, termStart - 1) ?? {}
  if (hasMajority(voters, voted) && hasMajority(outgoing, voted)) return undefined
  return `${id} leads term ${currentTerm} with votes from ${voted.join(', ')}, which is not a quorum of ${[...voters, ...outgoing].join(', ')}`
}

/**
 * Each leader's newest committed membership must be on the disks of a quorum of that same membership. It was in effect
 * for its own commit, because no later membership may be appended until then (Ongaro §4.1). The entries after it are
 * left to the invariant "durable quorum".
 */
function anyChangedWithoutQuorum({ nodes }: GlobalState): string | undefined {
  for (const node of nodes) {
    const broken = node.state.role === 'leader' ? changedWithoutQuorum(node, nodes) : undefined
    if (broken !== undefined) return broken
  }
  return undefined
}

function changedWithoutQuorum(
  { id, state }: SituationNode<RaftState>,
  nodes: GlobalState['nodes'],
): string | undefined {
  const logged = state.memberships.findLast(({ index }) => index <= state.commitIndex)
  if (logged === undefined || logged.index <= state.compacted.index) return undefined

  const { index, membership } = logged
  const hasEntry = ({ durable }: SituationNode<RaftState>): boolean =>
    index <= durable.compacted.index || termAt(durable, index) === termAt(state, index)
  const holders = nodes.filter(hasEntry).map((node) => node.id)

  const { voters, outgoing } = membership
  if (hasMajority(voters, holders) && hasMajority(outgoing, holders)) return undefined
  return `${id} commits the membership at ${index}, which only ${holders.join(', ')} have: not a quorum of ${[...voters, ...outgoing].join(', ')}`
}

function termAt({ log, compacted }: RaftState, index: number): number | undefined {
  return log[index - compacted.index - 1]?.term
}

/** Whether `ids` includes a majority of one half of a membership. An empty half needs none. */
function hasMajority(half: readonly NodeId[], ids: readonly NodeId[]): boolean {
  return half.length === 0 || 2 * half.filter((id) => ids.includes(id)).length > half.length
}

function twoLeaders({ history: { leaders } }: GlobalState): boolean {
  return Object.keys(leaders).length > 1
}

/** The disk has an entry that was replaced in memory. */
function hasOverwrittenEntry({ state, durable }: SituationNode<RaftState>): boolean {
  return durable.log.some((entry, i) => state.log[i] !== undefined && state.log[i].term !== entry.term)
}
