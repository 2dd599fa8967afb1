import { types } from 'node:util'
import { Lease } from '@synod/client/internal/cluster'
import { isDirectInstance, isInstance } from 'synod/internal/core'

// Limits for one sketch: the items of a collection, the nesting, the objects in all, and the length of a string.
const itemsMax = 6
const depthMax = 4
const partsMax = 40
const charactersMax = 60

/** The first items of an object or a collection, with their labels. */
interface Group {
  readonly brackets: '[]' | '{}'
  readonly items: readonly (readonly [label: string | undefined, item: Copy])[]
  readonly size: number
}

/** A bounded copy of a value: a group, a primitive, or a function that returns the finished text. */
type Copy = Group | (() => string) | string | number | bigint | boolean | symbol | null | undefined

/**
 * Describes arguments and results for the timeline. It copies a bounded part of the values now, because the program may
 * change them, and returns the function that formats the copy. It runs none of the values' getters.
 */
export function sketch(...values: readonly unknown[]): () => string {
  const budget = { parts: partsMax }
  const copies = values.map((value) => copyOf(value, depthMax, budget))
  return () => copies.map(format).join(', ')
}

export function quoted(text: string): string {
  return text.length > charactersMax ? `${JSON.stringify(text.slice(0, charactersMax))}…` : JSON.stringify(text)
}

export function leaseText(id: bigint): string {
  return `lease ${id.toString(16)}`
}

/** Joins the first few texts, and says how many of `size` items in all are left out. */
export function someOf(texts: readonly string[], size: number = texts.length): string {
  const shown = texts.slice(0, itemsMax)
  if (size > shown.length) shown.push(`… ${size - shown.length} more`)
  return shown.join(', ')
}

const elided = (): string => '…'

/** `depth` is how many more levels may be copied. `budget` counts the objects that the whole sketch may still copy. */
function copyOf(value: unknown, depth: number, budget: { parts: number }): Copy {
  if (typeof value === 'function') return elided
  if (typeof value !== 'object' || value === null) return value as Copy
  if (types.isProxy(value) || depth === 0 || budget.parts <= 0) return elided
  budget.parts--

  if (isInstance(value, Uint8Array)) return bytesCopy(value)
  if (value instanceof Lease) return leaseText.bind(undefined, value.id)
  if (isInstance(value, Date)) return value.toJSON()

  const items: [string | undefined, Copy][] = []
  if (Array.isArray(value) || isInstance(value, Set) || isInstance(value, Map)) {
    for (const item of value) {
      items.push([undefined, copyOf(item, depth - 1, budget)])
      if (items.length === itemsMax) break
    }
    return { brackets: '[]', items, size: Array.isArray(value) ? value.length : value.size }
  }

  const names = Object.keys(value)
  // An instance of a class without visible fields would look like an empty object.
  if (names.length === 0 && !isDirectInstance(value, Object)) return elided
  for (const name of names.slice(0, itemsMax)) {
    const descriptor = Object.getOwnPropertyDescriptor(value, name)
    const isAccessor = descriptor?.writable === undefined
    items.push([name, isAccessor ? elided : copyOf(descriptor.value, depth - 1, budget)])
  }
  return { brackets: '{}', items, size: names.length }
}

function bytesCopy(bytes: Uint8Array): Copy {
  const start = Buffer.from(bytes.subarray(0, charactersMax + 1))
  const { length } = bytes

  return () => {
    const isPrintable = start.every((byte) => byte >= 32 && byte < 127)
    return isPrintable ? quoted(start.toString()) : `<${length} bytes>`
  }
}

function format(copy: Copy): string {
  if (typeof copy === 'string') return quoted(copy)
  if (typeof copy === 'function') return copy()
  if (typeof copy !== 'object' || copy === null) return String(copy)

  const items = copy.items.map(([label, item]) => (label === undefined ? format(item) : `${label}: ${format(item)}`))
  if (copy.size === 0) return copy.brackets
  return copy.brackets === '[]' ? `[${someOf(items, copy.size)}]` : `{ ${someOf(items, copy.size)} }`
}
