/**
 * The vocabulary of cluster health. Each member is in one condition, which `Health` determines in a check once per
 * election timeout.
 */
import type { Index, Membership, NodeId } from '../../core/index.ts'

/**
 * A wait becomes a problem after this many checks. Counting checks lets a pause of the whole process count only once.
 */
export const checksMax = 3

/** The conditions that a member reports about itself. A frame encodes each as its position in this list. */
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
 * A member's health. The last three are what others conclude about it. `unknown` is a connected member whose release
 * predates health reports.
 */
export type Condition = ReportedCondition | 'unreachable' | 'partitioned' | 'unknown'

/** `votes` says whether the member still helps to commit entries. `text` follows the member's name in messages. */
export const conditions: Readonly<Record<Condition, { readonly votes: boolean; readonly text: string }>> = {
  healthy: { votes: true, text: 'is healthy' },
  unknown: { votes: true, text: 'runs a release that does not report its health' },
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

/** A member of an earlier release counts as healthy, so that a cluster can be operated during an upgrade. */
export function isHealthy(condition: Condition): boolean {
  return condition === 'healthy' || condition === 'unknown'
}

/** One member's health. The numbers come from its latest report, and are missing if there is none. */
export interface MemberHealth {
  readonly id: NodeId
  readonly condition: Condition
  readonly applied?: Index | undefined
  /** The number of committed entries that it has not applied. */
  readonly lag?: number | undefined
  readonly sizeBytes?: number | undefined
}

/** A cluster's health, as one member sees it. */
export interface ClusterHealth {
  /** How many more voters can fail before writes stop. If negative, this many are missing from a quorum. */
  readonly tolerance: number
  readonly members: readonly MemberHealth[]
}

/**
 * Returns how many more voters satisfy `counts` than a quorum needs. The result is negative if they are too few. In
 * joint consensus, the old and the new voters each need a quorum.
 */
export function spareVoters(
  { voters, outgoing }: Pick<Membership, 'voters' | 'outgoing'>,
  quorum: (voters: number) => number,
  counts: (id: NodeId) => boolean,
): number {
  const spare = (group: readonly NodeId[]): number => group.filter(counts).length - quorum(group.length)
  return outgoing.length === 0 ? spare(voters) : Math.min(spare(voters), spare(outgoing))
}
