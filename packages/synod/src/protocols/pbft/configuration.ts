import { membersOf, type NodeId } from '../../core/index.ts'
import type { Sequence, View } from './messages.ts'
import type { PbftState } from './state.ts'

// The PBFT paper assumes a fixed set of replicas, but here the voters can change. A "configuration" is a numbered
// period with one set of voters. Each configuration has its own range of view numbers. A signed vote includes its view,
// so a vote from one configuration is not valid in another.
//
// The state has two descriptions of the cluster. `replicas` lists the nodes that vote now. `membership` also has the
// learners, which follow the log without voting, and any new voters that have been agreed on but have not taken over.

/** Number of views per configuration. At one view change per second, this lasts thirty years. */
const viewsPerConfiguration = 1_000_000_000

export function firstViewOf(configuration: number): View {
  return configuration * viewsPerConfiguration
}

export function configurationOf(view: View): number {
  return Math.floor(view / viewsPerConfiguration)
}

/** The first checkpoint at or after this sequence number. Checkpoints are at the multiples of `interval`. */
export function checkpointFrom(sequence: Sequence, interval: number): Sequence {
  return Math.ceil(sequence / interval) * interval
}

/**
 * Whether the replica is joining a running cluster and has no state yet. Its membership stays empty until it has
 * installed a snapshot from its peers.
 */
export function isJoining({ membership }: Pick<PbftState, 'membership'>): boolean {
  return membership.voters.length === 0
}

/** Whether the node is a voter. Learners and removed replicas only follow the log. */
export function isVoter({ replicas }: Pick<PbftState, 'replicas'>, id: NodeId): boolean {
  return replicas.includes(id)
}

/** Whether this replica may vote now. A voter that has lost data on its disk abstains until its `repair` is over. */
export function mayVote(state: PbftState, self: NodeId): boolean {
  return state.repair === undefined && isVoter(state, self)
}

/** Whether the node is a former member. It can never rejoin, so its requests have no effect. */
export function isRemoved(state: PbftState, id: NodeId): boolean {
  // `lastExecuted` has each member's latest request number. Removal leaves an entry there, as a record of the member.
  return Object.hasOwn(state.lastExecuted, id) && !isMember(state, id)
}

/** Whether the node is a voter or a learner, and may therefore send requests. */
export function isMember({ membership, replicas }: PbftState, id: NodeId): boolean {
  return replicas.includes(id) || membersOf(membership).includes(id)
}
