/**
 * The cluster level lets members of different releases run side by side. It is one integer in the replicated state,
 * which says which operations, rules and snapshot format are in force. It is raised only once all members support the
 * new level, and never decreases. This file lists the store's levels, and README.md explains how to add one.
 *
 * @module
 */
import { Incompatible } from '../core/index.ts'
import type { Users } from './auth/users.ts'
import type { RaiseLevelOperation, UpgradeOperation } from './operations/operation-types.ts'

/**
 * Behavior that begins at some level.
 *
 * - `lease-checkpoints`: the leader records in the log how much time the leases have used up, so that the next leader
 *   can continue from there.
 * - `compacted-deletions`: a snapshot includes the deletions that were made in the revision of the last compaction,
 *   because a watch may start at that revision.
 * - `exact-ranges`: a role's permissions are told apart by both ends of their key ranges. Without this rule, a few
 *   different ranges are taken for one (see auth/permission-ranges.ts).
 */
export type LevelRule = 'lease-checkpoints' | 'compacted-deletions' | 'exact-ranges'

/** Describes one level, as a row of the table `levels`. A row must not change once it is released. */
export interface LevelRow {
  /** The first release that supports the level. The earliest releases are named by their commits. */
  readonly release: string
  /** What the level adds, in words that complete the error message "… needs the support of all members". */
  readonly adds: string
  /**
   * How an existing cluster reaches the level.
   *
   * - `on-demand`: a request that needs the level raises it, if all members support it. Until then, members can
   *   return to an earlier release.
   * - `automatic`: the leader raises it unasked. Use this only for levels up to `initialLevel`.
   * - `implicit`: no entry in the log raises it. It follows from the store's contents (see `impliedLevel`).
   */
  readonly raise: 'on-demand' | 'automatic' | 'implicit'
  /** The rules that begin at this level. */
  readonly rules?: readonly LevelRule[]
}

/** The index of a row is its level. */
export const levels: readonly LevelRow[] = [
  { release: '78bc5fe', adds: 'the store', raise: 'implicit' },
  { release: '1f14970', adds: 'authentication', raise: 'implicit' },
  {
    release: 'd088bcb2',
    adds: 'lease checkpoints',
    raise: 'automatic',
    rules: ['lease-checkpoints', 'compacted-deletions'],
  },
  { release: '0.3.0', adds: 'telling similar permissions apart', raise: 'on-demand', rules: ['exact-ranges'] },
]

/** The highest level that this release supports. */
export const newestLevel: number = levels.length - 1

/**
 * The level at which a new cluster begins. It is the highest level of the oldest release that may run beside this one,
 * so all initial members support it, including those that have not started yet.
 */
export const initialLevel = 3

/**
 * Levels 0 to 2 were released before levels had numbers, and so are special in two ways. Each is encoded in its own way
 * in the log and in snapshots. And their operations are applied even if the cluster has not reached their level.
 */
export const lastLegacyLevel = 2

/** Whether the rule is in force at this level: it has begun at this level or a lower one. */
export function hasRule(level: number, rule: LevelRule): boolean {
  return levels.some(({ rules }, since) => since <= level && rules?.includes(rule) === true)
}

/** The level at which the rule begins. */
export function levelOfRule(rule: LevelRule): number {
  return levels.findIndex(({ rules }) => rules?.includes(rule) === true)
}

/** The level that a store has without any raise: the first change to its users takes it to level 1. */
export function impliedLevel(users: Pick<Users, 'isUntouched'>): number {
  return users.isUntouched ? 0 : 1
}

/** Returns the operation that raises the cluster to `level`. Level 2 has its own, older operation, `upgrade`. */
export function raiseTo(level: number): UpgradeOperation | RaiseLevelOperation {
  return level === lastLegacyLevel ? { type: 'upgrade' } : { type: 'raiseLevel', level }
}

/** Throws `Incompatible` unless this release supports the level. */
export function requireSupported(level: number): void {
  if (level <= newestLevel) return

  throw new Incompatible(
    `the cluster is at level ${level}, but this release supports levels up to ${newestLevel}: ` +
      'start this member with the newer release that the cluster has run; its files are intact',
  )
}
