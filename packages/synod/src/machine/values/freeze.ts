import { isDirectInstance, isPlainObject } from '../../core/index.ts'

function refuseModification(): never {
  throw new TypeError('Cannot modify a Map or Set that is read-only: make a copy, and change that')
}

// `Object.freeze` does not protect the entries of a map or a set. So their writing methods are replaced, by means of
// these property descriptors, with a method that throws.
const refusingMethod = { value: refuseModification }
const readOnlyMapMethods = { set: refusingMethod, delete: refusingMethod, clear: refusingMethod }
const readOnlySetMethods = { add: refusingMethod, delete: refusingMethod, clear: refusingMethod }

/**
 * Makes all plain objects, arrays, maps and sets in a value read-only, at any depth, and returns the value. Instances
 * of other classes, including subclasses of those four, are left alone, because they may keep caches in their fields.
 */
export function freeze<Value>(value: Value): Value {
  const pending: object[] = []
  const freezeLater = (part: unknown): void => {
    // A frozen object is not extensible, so this skips the parts that are already frozen, and ends cycles.
    if (typeof part === 'object' && part !== null && Object.isExtensible(part)) pending.push(part)
  }

  freezeLater(value)
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (isPlainObject(next) || isDirectInstance(next, Array)) {
      Object.freeze(next)
      for (const part of Object.values(next)) freezeLater(part)
    } else if (isDirectInstance(next, Map)) {
      Object.defineProperties(next, readOnlyMapMethods)
      Object.freeze(next)
      for (const key of next.keys()) freezeLater(key)
      for (const part of next.values()) freezeLater(part)
    } else if (isDirectInstance(next, Set)) {
      Object.defineProperties(next, readOnlySetMethods)
      Object.freeze(next)
      for (const part of next) freezeLater(part)
    }
  }

  return value
}
