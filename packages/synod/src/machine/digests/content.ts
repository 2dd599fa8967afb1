import { isDirectInstance, isPlainObject, isPrototypeOf } from '../../core/index.ts'

/** Deeper nesting is taken for a cycle. */
const depthMax = 1000
const chunkLength = 16 * 1024

/**
 * Describes an in-memory state as text, and yields that text in chunks. Members compare a checksum of it to detect that
 * their states have diverged. The text does not come from the machine's `snapshot` function, so it can be compared even
 * between members whose snapshot formats differ.
 *
 * The contents of each object are written in parentheses: `{ a: [1, 2] }` becomes `("a"(1,2,))`. A `Map` or `Set` is
 * written in its own order, because `apply` can observe that order.
 *
 * The generator returns true once it has yielded the whole state. It gives up, and returns false, at anything that it
 * cannot look into, since a difference could hide there: a function, a symbol, an object with private fields, or a
 * cycle.
 */
export function* contentOf(state: unknown): Generator<string, boolean> {
  // A stack with one iterator for each object that is being visited, the innermost last. It starts with a list that
  // contains only the state, so that the state is handled like any other value. That list adds a final `)` to the text.
  const unfinished: Iterator<unknown>[] = [[state].values()]
  const hidesFields = new Map<object, boolean>()
  let text = ''

  for (let items = unfinished.at(-1); items !== undefined; items = unfinished.at(-1)) {
    const item = items.next()
    const value: unknown = item.value

    if (item.done === true) {
      unfinished.pop()
      text += ')'
    } else if (typeof value === 'function' || typeof value === 'symbol') {
      return false
    } else if (typeof value === 'object' && value !== null) {
      const parts = partsOf(value, hidesFields)
      if (parts === undefined || unfinished.length > depthMax) return false

      unfinished.push(parts[Symbol.iterator]())
      text += '('
    } else {
      text += typeof value === 'string' ? JSON.stringify(value) : `${String(value)},`
    }

    if (text.length >= chunkLength) {
      yield text
      text = ''
    }
  }

  yield text
  return true
}

/**
 * Returns the values inside an object, or undefined if the object may have contents that cannot be seen. `hidesFields`
 * caches the result of `hasPrivateFields` for each prototype.
 */
function partsOf(value: object, hidesFields: Map<object, boolean>): Iterable<unknown> | undefined {
  if (isPlainObject(value)) return namesAndValues(value)
  if (isDirectInstance(value, Array) || isDirectInstance(value, Map) || isDirectInstance(value, Set)) return value
  // oxlint-disable-next-line no-restricted-globals -- this reads a stored date, not the clock
  if (isDirectInstance(value, Date)) return [Number(value)]
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)

  // Anything else is an instance of some other class.
  const prototype = Object.getPrototypeOf(value) as object
  if (!hidesFields.has(prototype)) hidesFields.set(prototype, hasPrivateFields(prototype))
  if (hidesFields.get(prototype) === true) return undefined

  // An instance without any visible field must keep its content elsewhere.
  const parts = namesAndValues(value)
  return parts.length === 0 ? undefined : parts
}

/** Returns `[name, value, name, value, …]`, sorted by name. A field that is undefined counts as absent. */
function namesAndValues(value: object): unknown[] {
  const fields = value as Readonly<Record<string, unknown>>
  const names = Object.keys(fields).filter((name) => fields[name] !== undefined)
  return names.toSorted().flatMap((name) => [name, fields[name]])
}

/**
 * Whether this class or one of its base classes has private fields. They cannot be listed, so this searches the class's
 * source for a use such as `this.#count`. A built-in class, whose source is `[native code]`, has hidden contents too.
 */
function hasPrivateFields(prototype: object | null): boolean {
  if (prototype === null || isPrototypeOf(prototype, Object)) return false

  const source = String(prototype.constructor)
  return /\.#|\[native code\]/.test(source) || hasPrivateFields(Object.getPrototypeOf(prototype) as object | null)
}
