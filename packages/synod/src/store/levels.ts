/**
 * The store's cluster level: one integer that says which operations, rules and snapshot format are in force. It never
 * decreases. README.md explains how to add a level.
 *
 * @module
 */
import { Incompatible } from '../core/index.ts'
import type { Users } from './auth/users.ts'
import type { RaiseLevelOperation, UpgradeOperation } from './operations/operation-types.ts'

/**
 * Behavior that begins at some level.
 *
 * - `lease-checkpoints`: the leader records the time of leases, so that the next leader continues from there.
 * - `compacted-deletions`: snapshots include the deletions of the compacted revision.
 */
export type LevelRule = 'lease-checkpoints' | 'compacted-deletions'

/** Describes a level. A row must not change once it is released. */
export interface LevelRow {
  /** The first release that supports the level. The earliest releases are named by their commits. */
  readonly release: string
  /** What the level adds. It is the subject of the error "… needs the support of all members". */
  readonly adds: string
  /**
   * How a cluster reaches the level, once all members support it.
   *
   * - `on-demand`: a request that needs the level raises it. Until then, members can return to an earlier release.
   * - `automatic`: the leader raises it. Use this only if every release to which members may return has the level.
   * - `implicit`: there is no raise in the log. See `impliedLevel`.
   */
  readonly raise: 'on-demand' | 'automatic' | 'implicit'
  /** The rules that begin at this level. */
  readonly rules?: readonly LevelRule[]
  /** The name under which releases before 0.2.0 publish and look for support for the level. */
  readonly feature?: string
}

/** The index of a row is its level. */
export const levels: readonly LevelRow[] = [
  { release: '78bc5fe', adds: 'the store', raise: 'implicit' },
  { release: '1f14970', adds: 'authentication', raise: 'implicit', feature: 'users' },
  {
    release: 'd088bcb2',
    adds: 'lease checkpoints',
    raise: 'automatic',
    rules: ['lease-checkpoints', 'compacted-deletions'],
    feature: 'store-5',
  },
]

/** The highest level that this release supports. */
export const newestLevel: number = levels.length - 1

/**
 * The levels up to this one were released before the level was a number. Each has an encoding of its own, in the log and
 * in snapshots, and members apply their operations at any level.
 */
export const lastLegacyLevel = 2

/** Whether the rule is in force at this level: it has begun at this level or a lower one. */
export function hasRule(level: number, rule: LevelRule): boolean {
  return levels.some(({ rules }, since) => since <= level && rules?.includes(rule) === true)
}

/** The level that a store has without any raise: the first change to its users takes it to level 1. */
export function impliedLevel(users: Pick<Users, 'isUntouched'>): number {
  return users.isUntouched ? 0 : 1
}

/** The operation that raises the cluster to a level that is not implicit. */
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
