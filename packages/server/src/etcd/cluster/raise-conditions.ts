import { membersOf, type NodeId } from 'synod/internal/core'
import { levels } from 'synod/internal/store'
import { levelSupport } from '../../base/level-support.ts'
import type { OpenedMember } from '../opened-member.ts'

// When the cluster level may be raised. The level says which operations the members may put in the log, and each member
// publishes the highest level that it supports.

/** The other members that have not published support for a level: they run an earlier release, or have never started. */
export function membersLacking(
  { identity, replica }: Pick<OpenedMember, 'identity' | 'replica'>,
  level: number,
): NodeId[] {
  const { committedMembership, membership } = replica.status
  const all = new Set([...membersOf(committedMembership), ...membersOf(membership)])
  const supportedBy = (id: NodeId): number =>
    levelSupport.of(membership, id) ?? levelSupport.of(committedMembership, id) ?? 0

  return [...all].filter((id) => id !== identity.self && supportedBy(id) < level)
}

/**
 * The lowest level above `current` that the leader raises by itself, or undefined if there is none. A level's number is
 * its index in `levels`.
 */
export function nextAutomaticLevel(current: number): number | undefined {
  const next = levels.findIndex(({ raise }, level) => level > current && raise === 'automatic')
  return next === -1 ? undefined : next
}
