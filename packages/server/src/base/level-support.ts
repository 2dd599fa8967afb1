import type { Membership } from 'synod/internal/core'
import { LevelSupport } from 'synod/internal/member'
import { levels, newestLevel } from 'synod/internal/store'

/**
 * Tells which of the store's cluster levels the members support. A level enables a set of features, and is raised only
 * when the members' releases have them.
 */
export const levelSupport: LevelSupport = new LevelSupport(newestLevel, levelOfEarlierRelease)

/**
 * The highest level that a member supports if its release is too old to publish that number. Such a member publishes
 * only the names of its features. A level's number is its index in `levels`, and every release supports level 0.
 */
function levelOfEarlierRelease(features: readonly string[]): number {
  const highest = levels.findLastIndex(({ feature }) => feature !== undefined && features.includes(feature))
  return Math.max(highest, 0)
}

/**
 * Whether a PBFT member applies a log entry that raises the cluster level. A faulty member can propose any level, so
 * every member checks it against `membership`, the membership at the entry's index, which is the same for all of them.
 */
export function admitsRaise(membership: Membership | undefined, level: number): boolean {
  return membership !== undefined && levelSupport.mayRaise(membership, level)
}
