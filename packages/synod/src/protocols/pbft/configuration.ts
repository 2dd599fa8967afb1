import { membersOf, type NodeId } from '../../core/index.ts'
import type { Sequence, View } from './messages.ts'
import type { PbftState } from './state.ts'

// Not in the paper, whose replicas never change. A configuration is a set of voters, in force from one checkpoint to
// another. Its views have numbers of their own, so nothing that is signed in one configuration counts in another.

/** How many views a configuration has. With a view change a second, they last for thirty years. */
export const viewsOfConfiguration = 1_000_000_000

export function firstViewOf(configuration: number): View {
  return configuration * viewsOfConfiguration
}

export function configurationOf(view: View): number {
  return Math.floor(view / viewsOfConfiguration)
}

/** The first checkpoint at or after this sequence number. */
export function checkpointFrom(sequence: Sequence, interval: number): Sequence {
  return Math.ceil(sequence / interval) * interval
}

/**
 * Whether the replica knows no state yet. It was added to a running cluster, and begins with a snapshot that f + 1 of
 * `replicas` confirm.
 */
export function isNewcomer({ membership }: Pick<PbftState, 'membership'>): boolean {
  return membership.voters.length === 0
}

/** Whether this node is one of the voters. A learner, and a removed replica, only follow. */
export function isVoter({ replicas }: Pick<PbftState, 'replicas'>, id: NodeId): boolean {
  return replicas.includes(id)
}

/** Whether this replica votes. During a repair it only follows, though it counts among the voters. */
export function mayVote(state: PbftState, self: NodeId): boolean {
  return state.repair === undefined && isVoter(state, self)
}

/** Whether the node was a member once. It never is one again, so its requests have no effect any more. */
export function isRemoved(state: PbftState, id: NodeId): boolean {
  return Object.hasOwn(state.lastExecuted, id) && !isMember(state, id)
}

/** Whether the node may make requests: voters and learners may. */
export function isMember({ membership, replicas }: PbftState, id: NodeId): boolean {
  return replicas.includes(id) || membersOf(membership).includes(id)
}
