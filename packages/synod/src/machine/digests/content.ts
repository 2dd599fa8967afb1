import { isDirectInstance, isPlainObject, isPrototypeOf } from '../../core/index.ts'

const depthMax = 1000
const chunkLength = 16 * 1024

/**
 * Yields the in-memory state as chunks of text, for the checksum with which members detect divergence. It does not use
 * the machine's `snapshot`, so members with different snapshot formats can compare it. The order of a `Map` or `Set`
 * matters, because `apply` can observe it. The contents of each object are written in parentheses.
 *
 * The generator returns true once it has yielded the whole state. It returns false as soon as it finds something that
 * could hide a difference: a function, a symbol, an object with private fields, or a cycle (nesting beyond `depthMax`).
 */
export function* contentOf(state: unknown): Generator<string, boolean> {
  // One iterator for each object that is being visited, the innermost last.
  const open: Iterator<unknown>[] = [[state].values()]
  const privateFields = new Map<object, boolean>()
  let text = ''

  for (let items = open.at(-1); items !== undefined; items = open.at(-1)) {
    const item = items.next()
    const value: unknown = item.value

    if (item.done === true) {
      open.pop()
      text += ')'
    } else if (typeof value === 'function' || typeof value === 'symbol') {
      return false
    } else if (typeof value === 'object' && value !== null) {
      const parts = partsOf(value, privateFields)
      if (parts === undefined || open.length > depthMax) return false

      open.push(parts[Symbol.iterator]())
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
 * Returns the values inside an object, or undefined if it may hold more than it shows. `privateFields` caches
 * `hasPrivateFields` by prototype.
 */
function partsOf(value: object, privateFields: Map<object, boolean>): Iterable<unknown> | undefined {
  if (isPlainObject(value)) return namesAndValues(value)
  if (isDirectInstance(value, Array) || isDirectInstance(value, Map) || isDirectInstance(value, Set)) return value
  // oxlint-disable-next-line no-restricted-globals -- this reads a stored date, not the clock
  if (isDirectInstance(value, Date)) return [Number(value)]
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength)

  const prototype = Object.getPrototypeOf(value) as object
  if (!privateFields.has(prototype)) privateFields.set(prototype, hasPrivateFields(prototype))
  if (privateFields.get(prototype) === true) return undefined

  // An instance without any visible field must keep its content elsewhere.
  const parts = namesAndValues(value)
  return parts.length === 0 ? undefined : parts
}

function namesAndValues(value: object): unknown[] {
  const fields = value as Readonly<Record<string, unknown>>
  const names = Object.keys(fields).filter((name) => fields[name] !== undefined)
  return names.toSorted().flatMap((name) => [name, fields[name]])
}

/** Private fields cannot be listed, so this looks for their use in the class's source. Built-in classes have them too. */
function hasPrivateFields(prototype: object | null): boolean {
  if (prototype === null || isPrototypeOf(prototype, Object)) return false

  const source = String(prototype.constructor)
  return /\.#|\[native code\]/.test(source) || hasPrivateFields(Object.getPrototypeOf(prototype) as object | null)
}
