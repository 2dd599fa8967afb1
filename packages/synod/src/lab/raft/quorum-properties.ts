import type { Membership, NodeId } from '../../core/index.ts'
import type { Situation, SituationNode } from '../../explorer/index.ts'
import type { RaftState } from '../../protocols/raft/index.ts'
import type { EnginePast } from '../log-engine/model/engine-past.ts'

// The model checker's checks that Raft's elections and membership changes have a quorum. Each returns a description of
// the violation, or undefined if there is none.
//
// While the voters change, a membership is "joint". It then has two halves, the new `voters` and the `outgoing` ones,
// and a quorum needs a majority of each. "Ongaro" is his dissertation, "Consensus: Bridging Theory and Practice".

/**
 * One global state of the search: all servers, and the history that led there. Each server has a `state` in memory, and
 * a `durable` one, which is what it would find on its disk after a crash.
 */
export type GlobalState = Situation<RaftState, EnginePast>

/** Returns the membership that is in force at this log index. */
export function membershipAt({ memberships }: RaftState, index: number): Membership | undefined {
  return memberships.findLast((logged) => logged.index <= index)?.membership
}

/**
 * Each running leader must have the votes of a quorum of the membership that elected it (Ongaro §4.3). A single state
 * does not show all past votes, because a server forgets its vote when it enters a later term. So a server counts if
 * its disk has a vote for this leader in this term, or if it has moved on to a later term.
 */
export function anyElectedWithoutQuorum({ nodes }: GlobalState): string | undefined {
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
export function anyChangedWithoutQuorum({ nodes }: GlobalState): string | undefined {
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
  // A snapshot has replaced the entries up to `compacted.index`, so there is no entry to compare for those.
  if (logged === undefined || logged.index <= state.compacted.index) return undefined

  const { index, membership } = logged
  // A disk has the entry either in its snapshot, or in its log, where the same index and term mean the same entry.
  const hasEntry = ({ durable }: SituationNode<RaftState>): boolean =>
    index <= durable.compacted.index || termAt(durable, index) === termAt(state, index)
  const holders = nodes.filter(hasEntry).map((node) => node.id)

  const { voters, outgoing } = membership
  if (hasMajority(voters, holders) && hasMajority(outgoing, holders)) return undefined
  return `${id} commits the membership at ${index}, which only ${holders.join(', ')} have: not a quorum of ${[...voters, ...outgoing].join(', ')}`
}

/** Returns undefined if the log does not hold that entry. */
export function termAt({ log, compacted }: RaftState, index: number): number | undefined {
  return log[index - compacted.index - 1]?.term
}

/** Whether `ids` includes a majority of one half of a membership. An empty half needs none. */
function hasMajority(half: readonly NodeId[], ids: readonly NodeId[]): boolean {
  return half.length === 0 || 2 * half.filter((id) => ids.includes(id)).length > half.length
}
