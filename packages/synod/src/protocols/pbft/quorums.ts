import { byzantineFaults, present, type NodeId } from '../../core/index.ts'
import type { View } from './messages.ts'

/** The sorted names of all replicas. The list is the same on every replica. */
export interface Group {
  readonly replicas: readonly NodeId[]
}

/** The number of faulty replicas that the group tolerates, called f. A group of n replicas needs n ≥ 3f + 1. */
export function faultsOf({ replicas }: Group): number {
  // `witnesses` says how many replicas it takes to be sure that one of them is honest. That is f + 1.
  return byzantineFaults.witnesses(replicas.length) - 1
}

/**
 * The size of a quorum. Any two quorums must share an honest replica, so they must share f + 1 replicas.
 *
 * With exactly 3f + 1 replicas, a quorum is 2f + 1, but other groups need more. With five replicas and f = 1, for
 * example, two sets of three might share only the faulty replica, so a quorum is four.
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
