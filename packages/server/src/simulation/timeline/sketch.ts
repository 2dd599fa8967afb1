import { types } from 'node:util'
import { Lease } from '@synod/client/internal/cluster'
import { isDirectInstance, isInstance } from 'synod/internal/core'

// A "sketch" is a short description of any value, such as `{ id: 7, tags: ["a", "b", … 9 more] }`. The simulation's
// timeline shows the arguments and results of calls that way.

/** How many items of one collection, or fields of one object, are shown. */
const itemsMax = 6
/** How many levels of nesting are shown. */
const depthMax = 4
/** How many objects one sketch shows in all. */
const objectsMax = 40
/** How much of a string is shown. */
const charactersMax = 60

/** The first items of a collection, or the first fields of an object. */
interface Group {
  readonly brackets: '[]' | '{}'
  /** The label is the name of a field. The items of a collection have none. */
  readonly items: readonly (readonly [label: string | undefined, item: Copy])[]
  /** The number of items in the original. */
  readonly size: number
}

/** A bounded copy of a value: a group, a primitive, or a function that returns the finished text. */
type Copy = Group | (() => string) | string | number | bigint | boolean | symbol | null | undefined

/** How many more objects a sketch may copy. All levels of the recursion share it. */
interface Budget {
  objects: number
}

/**
 * Returns a function that describes the values, separated by commas. Formatting is put off because most timelines are
 * never printed. The program may change the values in the meantime, so the part that will be shown is copied now.
 *
 * Copying must not affect the program, so it runs no getters and does not look into proxies.
 */
export function sketch(...values: readonly unknown[]): () => string {
  const budget = { objects: objectsMax }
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

/** The copy of a value that is not shown. */
const elided = (): string => '…'

/** `depth` is how many more levels may be copied. */
function copyOf(value: unknown, depth: number, budget: Budget): Copy {
  if (typeof value === 'function') return elided
  if (typeof value !== 'object' || value === null) return value as Copy
  if (types.isProxy(value) || depth === 0 || budget.objects <= 0) return elided
  budget.objects--

  if (isInstance(value, Uint8Array)) return bytesCopy(value)
  if (value instanceof Lease) return leaseCopy(value)
  if (isInstance(value, Date)) return value.toJSON()
  if (Array.isArray(value)) return collectionCopy(value, depth, budget)
  if (isInstance(value, Set) || isInstance(value, Map)) return collectionCopy(value, depth, budget)
  return objectCopy(value, depth, budget)
}

function leaseCopy({ id }: Lease): Copy {
  return () => leaseText(id)
}

/** The items of a map are its `[key, value]` pairs. */
function collectionCopy(
  collection: unknown[] | Set<unknown> | Map<unknown, unknown>,
  depth: number,
  budget: Budget,
): Group {
  const items: [label: undefined, item: Copy][] = []
  for (const item of collection) {
    items.push([undefined, copyOf(item, depth - 1, budget)])
    if (items.length === itemsMax) break
  }
  return { brackets: '[]', items, size: Array.isArray(collection) ? collection.length : collection.size }
}

function objectCopy(object: object, depth: number, budget: Budget): Copy {
  const names = Object.keys(object)
  // An instance of a class without visible fields would be shown as `{}`, which would mislead.
  if (names.length === 0 && !isDirectInstance(object, Object)) return elided

  const items: [label: string, item: Copy][] = []
  for (const name of names.slice(0, itemsMax)) {
    // Only the descriptor of a plain field has `writable`. That of a getter does not.
    const descriptor = Object.getOwnPropertyDescriptor(object, name)
    const isAccessor = descriptor?.writable === undefined
    items.push([name, isAccessor ? elided : copyOf(descriptor.value, depth - 1, budget)])
  }
  return { brackets: '{}', items, size: names.length }
}

/** Bytes are shown as a string if they begin with printable ASCII, and otherwise by their number. */
function bytesCopy(bytes: Uint8Array): Copy {
  // With one byte more than is shown, `quoted` can tell that it must add an ellipsis.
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
