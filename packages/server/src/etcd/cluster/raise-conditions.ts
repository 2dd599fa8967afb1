// During an upgrade, the members of a cluster run different releases, and an old member could not apply a new kind of
// log entry. The _cluster level_ is a number that says which features the members may use. Each member publishes the
// highest level that its release supports, and the cluster level may be raised only when all members support the new
// one.

import { membersOf, type NodeId } from 'synod/internal/core'
import { levelSupport } from '../../base/level-support.ts'
import type { OpenedMember } from '../opened-member.ts'

/**
 * Returns the other members that are not known to support `level`. Such a member either runs an older release, or has
 * never started and so has published nothing.
 */
export function membersLacking(
  { identity, replica }: Pick<OpenedMember, 'identity' | 'replica'>,
  level: number,
): NodeId[] {
  // The latest membership may contain a change that is not committed yet, so the members of both count.
  const { committedMembership: committed, membership: latest } = replica.status
  const members = new Set([...membersOf(committed), ...membersOf(latest)])

  // The published levels are stored in the membership. Every release supports level 0.
  const highestLevelOf = (id: NodeId): number => levelSupport.of(latest, id) ?? levelSupport.of(committed, id) ?? 0

  return [...members].filter((id) => id !== identity.self && highestLevelOf(id) < level)
}
