/**
 * The vocabulary of cluster health. Each member is in one condition, which is checked once per election timeout.
 */
import type { Index, Membership, NodeId } from '../../core/index.ts'

/**
 * A member that waits for something, such as its disk or a peer, has a problem after this many checks without progress.
 * Checks are counted instead of time, so that a long pause of the whole process counts as only one.
 */
export const checksMax = 3

/** The conditions that a member can report about itself. A report encodes each as its position, so keep the order. */
export const reportedConditions = [
  'healthy',
  'disk-full',
  'disk-stalled',
  'isolated',
  'blocked',
  'lagging',
  'repairing',
  'diverged',
  'stopping',
] as const
export type ReportedCondition = (typeof reportedConditions)[number]

/**
 * A member's health. Besides what it reports itself, there are three conditions that only others can conclude:
 * `unreachable`, `partitioned`, and `unknown` for any peer of a member that exchanges no health reports.
 */
export type Condition = ReportedCondition | 'unreachable' | 'partitioned' | 'unknown'

/**
 * What each condition means. `votes` is true if a member in that condition still helps to commit entries. `text`
 * completes a message that begins with the member's name, as in "m1 is unreachable".
 */
export const conditions: Readonly<Record<Condition, { readonly votes: boolean; readonly text: string }>> = {
  healthy: { votes: true, text: 'is healthy' },
  unknown: { votes: true, text: 'does not report its health' },
  partitioned: { votes: true, text: 'cannot reach another voter' },
  isolated: { votes: true, text: 'gets no response from a quorum' },
  blocked: { votes: true, text: 'has a blocked state machine' },
  lagging: { votes: true, text: 'is falling behind' },
  diverged: { votes: true, text: 'may have different data than the majority' },
  unreachable: { votes: false, text: 'is unreachable' },
  'disk-full': { votes: false, text: 'has a full disk, or too many open files' },
  'disk-stalled': { votes: false, text: 'has a disk that does not respond' },
  repairing: { votes: false, text: 'is being repaired' },
  stopping: { votes: false, text: 'is stopping' },
}

/** Without health reports, every peer gets the benefit of the doubt. */
export function isHealthy(condition: Condition): boolean {
  return condition === 'healthy' || condition === 'unknown'
}

/** One member's health. The numbers come from its latest report, and are missing if there is none. */
export interface MemberHealth {
  readonly id: NodeId
  readonly condition: Condition
  /** The index of the last entry that it has applied. */
  readonly applied?: Index | undefined
  /** The number of committed entries that it has not applied. */
  readonly lag?: number | undefined
  /** The size of its data. */
  readonly sizeBytes?: number | undefined
}

/** A cluster's health, as one member sees it. */
export interface ClusterHealth {
  /** How many more voters can fail before writes stop. If negative, this many are missing from a quorum. */
  readonly tolerance: number
  readonly members: readonly MemberHealth[]
}

/**
 * Returns by how many the voters that pass the test `counts` exceed a quorum. With 4 such voters out of 5, and a quorum
 * of 3, the result is 1. It is negative if they are too few.
 *
 * During a membership change, `outgoing` has the old voters. Both groups then need a quorum, so the lower result
 * counts.
 */
export function spareVoters(
  { voters, outgoing }: Pick<Membership, 'voters' | 'outgoing'>,
  quorum: (voters: number) => number,
  counts: (id: NodeId) => boolean,
): number {
  const spare = (group: readonly NodeId[]): number => group.filter(counts).length - quorum(group.length)
  return outgoing.length === 0 ? spare(voters) : Math.min(spare(voters), spare(outgoing))
}
