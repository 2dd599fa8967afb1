import { isPlainObject } from '../../core/index.ts'
import { depthMax, isShortPlain } from './plain-value.ts'

// Checks after each command that the new state is still _plain_, which means that JSON carries it without loss.

/** Longer arrays are not frozen, because `slice` is ten times slower on a frozen array. Their elements are frozen. */
const frozenLengthMax = 1000

/**
 * Whether a value is plain, given that it was derived from the plain value `before`. An immutable update shares most of
 * its parts with the old value. Those are skipped, so the check takes about as long as the update did.
 *
 * With `isSealing`, it also _seals_ the value. It freezes the new parts, so that later code cannot modify them. It also
 * refuses undefined fields and -0, which a snapshot would not restore exactly.
 */
export function isPlainAfter(value: unknown, before: unknown, isSealing = false, depth = 0): boolean {
  if (isSealing && (value === undefined || Object.is(value, -0))) return false
  if (value === before) return true
  // A primitive has no parts to skip, so it gets the general check, without a limit on its length.
  if (typeof value !== 'object' || value === null) return isShortPlain(value, Infinity)
  // Nesting this deep is taken for a cycle.
  if (depth > depthMax) return false

  if (Array.isArray(value)) return isPlainArrayAfter(value, before, isSealing, depth)
  if (!isPlainObject(value)) return false

  const old = (typeof before === 'object' && before !== null ? before : {}) as Readonly<Record<string, unknown>>
  for (const name of Object.keys(value)) {
    const field = value[name]
    // JSON omits an undefined field. That is tolerated unless the value is being sealed.
    if (field === undefined && !isSealing) continue
    if (!isPlainAfter(field, old[name], isSealing, depth + 1)) return false
  }

  if (isSealing) Object.freeze(value)
  return true
}

function isPlainArrayAfter(value: readonly unknown[], before: unknown, isSealing: boolean, depth: number): boolean {
  const old: readonly unknown[] = Array.isArray(before) ? before : []

  // Look for each element in two places. If one range of elements was removed or inserted, those before the range still
  // have their old index, and those after it have all shifted by the change in length. For example, if [a, b, c, d]
  // becomes [a, c, d], the shift is 1: a is at `old[i]`, and c and d are at `old[i + 1]`.
  const shift = old.length - value.length
  for (let i = 0; i < value.length; i++) {
    const item = value[i]
    if (item === undefined) return false
    if (Object.is(item, old[i + shift])) continue
    if (!isPlainAfter(item, old[i], isSealing, depth + 1)) return false
  }

  if (isSealing && value.length <= frozenLengthMax) Object.freeze(value)
  return true
}
