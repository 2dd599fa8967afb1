import { keyText } from '../mvcc/key-text.ts'
import type { UsersChange } from '../operations/operation-types.ts'
import type { Permission, Role } from './user-records.ts'

// Compares the key ranges of permissions. A role has at most one permission for each range, so the comparison decides
// which permission a grant replaces, and which one a revocation removes.

/** A range of keys, from `key` up to but excluding `rangeEnd`. */
type Range = Pick<Permission, 'key' | 'rangeEnd'>

/** Whether two ranges count as the same one. */
export type RangeComparison = (a: Range, b: Range) => boolean

export function isSameRange(a: Range, b: Range): boolean {
  return keyText(a.key) === keyText(b.key) && keyText(a.rangeEnd) === keyText(b.rangeEnd)
}

/**
 * The comparison of releases up to 0.2.0. It is used until the cluster level has the rule `exact-ranges`, because all
 * members must apply a change alike.
 *
 * It joins the key, the end and the key's length, and so confuses a few different ranges. For example, the range from
 * "a" to "bcdefghijkz1" and the range from "abcdefghijk" to "z" both give "abcdefghijkz11".
 */
export function hasSameJoinedText(a: Range, b: Range): boolean {
  return joinedText(a) === joinedText(b)
}

function joinedText({ key, rangeEnd }: Range): string {
  return `${keyText(key)}${keyText(rangeEnd)}${key.length}`
}

/** Whether `hasSameJoinedText` would make this change replace or remove a permission for another range. */
export function confusesRanges(roles: ReadonlyMap<string, Role>, change: UsersChange): boolean {
  if (change.type !== 'permissionAdd' && change.type !== 'permissionRemove') return false

  const permissions = roles.get(change.role)?.permissions ?? []
  return permissions.some((permission) => hasSameJoinedText(permission, change) && !isSameRange(permission, change))
}

/** Orders ranges by start, and then by end. It never returns 0, because no two of a role's ranges are equal. */
export function byRange(a: Range, b: Range): number {
  const keyOfA = keyText(a.key)
  const keyOfB = keyText(b.key)
  if (keyOfA !== keyOfB) return keyOfA < keyOfB ? -1 : 1
  return keyText(a.rangeEnd) < keyText(b.rangeEnd) ? -1 : 1
}
