import type { Membership } from 'synod/internal/core'
import { LevelSupport } from 'synod/internal/member'
import { levels, newestLevel } from 'synod/internal/store'

/**
 * Tells which of the store's cluster levels the members support. A level enables a set of features, and is raised only
 * when the members' releases have them.
 */
export const levelSupport: LevelSupport = new LevelSupport(newestLevel, levelOfEarlierRelease)

/** An earlier release publishes only the names of its features, from which its level follows. */
function levelOfEarlierRelease(features: readonly string[]): number {
  const highest = levels.findLastIndex(({ feature }) => feature !== undefined && features.includes(feature))
  return Math.max(highest, 0)
}

/**
 * The rule by which a PBFT member admits a raise of the cluster level. A faulty member can propose any level, so every
 * member checks it against the membership at the entry's index, which is the same for all of them.
 */
export function admitsRaise(membership: Membership | undefined, level: number): boolean {
  return membership !== undefined && levelSupport.mayRaise(membership, level)
}
