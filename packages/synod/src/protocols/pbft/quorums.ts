import { byzantineFaults, present, type NodeId } from '../../core/index.ts'
import type { View } from './messages.ts'

/** The sorted names of all replicas. The list is the same on every replica. */
export interface Group {
  readonly replicas: readonly NodeId[]
}

/** f: the number of faulty replicas that the group tolerates (§3). */
export function faultsOf({ replicas }: Group): number {
  // `witnesses` is f + 1.
  return byzantineFaults.witnesses(replicas.length) - 1
}

/**
 * The smallest size for which any two quorums share f + 1 replicas, and therefore an honest one. This is 2f + 1 if n =
 * 3f + 1. With five replicas and f = 1, two sets of three may share only the faulty replica, so a quorum is four.
 */
export function quorumOf(group: Group): number {
  return byzantineFaults.quorum(group.replicas.length)
}

/** f + 1: enough replicas to include an honest one. */
export function weakQuorumOf(group: Group): number {
  return faultsOf(group) + 1
}

/** The primary of a view. The replicas take turns. */
export function primaryOf({ replicas }: Group, view: View): NodeId {
  return present(replicas[view % replicas.length], 'every view must have a primary')
}
