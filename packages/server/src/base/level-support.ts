import type { Membership } from 'synod/internal/core'
import { LevelSupport } from 'synod/internal/member'
import { levels, newestLevel } from 'synod/internal/store'

// Members of different releases can run side by side, so a cluster must not use a feature before they all have it.
// Features are therefore enabled in numbered steps, called cluster levels. Each member publishes the highest level that
// its release supports, and a log entry raises the cluster's level when the members allow it.

/** Finds out which levels the members support, from what they have published. `newestLevel` is this release's own. */
export const levelSupport: LevelSupport = new LevelSupport(newestLevel, levelOfEarlierRelease)

/**
 * A member of an old release publishes no level, but only the names of its features. This finds the highest level whose
 * feature is among them. A level's number is its index in `levels`, and every release supports level 0.
 */
function levelOfEarlierRelease(features: readonly string[]): number {
  const highest = levels.findLastIndex(({ feature }) => feature !== undefined && features.includes(feature))
  return Math.max(highest, 0)
}

/**
 * Whether a PBFT member should obey a log entry that raises the cluster level. A faulty member can propose any level,
 * so each member checks that the members support it. `membership` must be the one in force at the entry's index, so
 * that all members decide alike. If that is unknown, the entry is refused.
 */
export function admitsRaise(membership: Membership | undefined, level: number): boolean {
  return membership !== undefined && levelSupport.mayRaise(membership, level)
}
