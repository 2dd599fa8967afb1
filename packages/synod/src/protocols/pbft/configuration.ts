import { membersOf, type NodeId } from '../../core/index.ts'
import type { Sequence, View } from './messages.ts'
import type { PbftState } from './state.ts'

// Not in the paper, which assumes a fixed set of replicas. A configuration is a set of voters that applies from one
// checkpoint to another. Each has its own range of view numbers, so a vote signed in one configuration is not valid in
// another.

/** Number of views per configuration. At one view change per second, this lasts thirty years. */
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
 * Whether the replica has joined a running cluster and has no state yet. It will start from a snapshot that f + 1 of
 * `replicas` attest to.
 */
export function isJoining({ membership }: Pick<PbftState, 'membership'>): boolean {
  return membership.voters.length === 0
}

/** Whether the node is a voter. Learners and removed replicas only follow the log. */
export function isVoter({ replicas }: Pick<PbftState, 'replicas'>, id: NodeId): boolean {
  return replicas.includes(id)
}

/** Whether this replica may vote now. During a repair it remains a voter, but abstains. */
export function mayVote(state: PbftState, self: NodeId): boolean {
  return state.repair === undefined && isVoter(state, self)
}

/** Whether the node is a former member. It can never rejoin, so its requests have no effect. */
export function isRemoved(state: PbftState, id: NodeId): boolean {
  return Object.hasOwn(state.lastExecuted, id) && !isMember(state, id)
}

/** Whether the node is a voter or a learner, and may therefore send requests. */
export function isMember({ membership, replicas }: PbftState, id: NodeId): boolean {
  return replicas.includes(id) || membersOf(membership).includes(id)
}
