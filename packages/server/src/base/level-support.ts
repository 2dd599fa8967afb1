import type { Membership } from 'synod/internal/core'
import { LevelSupport } from 'synod/internal/member'
import { newestLevel } from 'synod/internal/store'

// Members of different releases can run side by side, so a cluster must not use a feature before they all have it.
// Features are therefore enabled in numbered steps, called cluster levels. Each member publishes the highest level that
// its release supports, and a log entry raises the cluster's level when the members allow it.

/** Finds out which levels the members support, from what they have published. `newestLevel` is this release's own. */
export const levelSupport: LevelSupport = new LevelSupport(newestLevel)

/**
 * Whether a PBFT member should obey a log entry that raises the cluster level. A faulty member can propose any level,
 * so each member checks that the members support it. `membership` must be the one in force at the entry's index, so
 * that all members decide alike. If that is unknown, the entry is refused.
 */
export function admitsRaise(membership: Membership | undefined, level: number): boolean {
  return membership !== undefined && levelSupport.mayRaise(membership, level)
}
