import { isDirectInstance, isPlainObject } from '../core/index.ts'

function refuse(): never {
  throw new TypeError('Cannot modify a Map or Set that is read-only: make a copy, and change that')
}

// `Object.freeze` does not protect the entries of a map or a set. These property descriptors replace their writing
// methods with one that throws.
const method = { value: refuse }
const mapMethods = { set: method, delete: method, clear: method }
const setMethods = { add: method, delete: method, clear: method }

/**
 * Makes the objects, arrays, maps and sets in a value read-only. It skips parts that are already frozen, and instances
 * of other classes, which may keep caches in their fields.
 */
export function freeze<Value>(value: Value): Value {
  const pending: object[] = []
  const add = (part: unknown): void => {
    if (typeof part === 'object' && part !== null && Object.isExtensible(part)) pending.push(part)
  }

  add(value)
  for (let next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (isPlainObject(next) || isDirectInstance(next, Array)) {
      for (const part of Object.values(Object.freeze(next))) add(part)
    } else if (isDirectInstance(next, Map)) {
      Object.freeze(Object.defineProperties(next, mapMethods))
      for (const key of next.keys()) add(key)
      for (const part of next.values()) add(part)
    } else if (isDirectInstance(next, Set)) {
      Object.freeze(Object.defineProperties(next, setMethods))
      for (const part of next) add(part)
    }
  }

  return value
}
