import { Malformed } from '../../core/index.ts'
import { decodeValue } from '../values/values.ts'

/**
 * A table's key: a string, a finite number, or an array of those. Strings are ordered by UTF-16 code units, as with
 * `<`, and arrays element by element. Numbers come before strings, and strings before arrays.
 */
export type TableKey = string | number | readonly (string | number)[]

/** Whether the value can be a key by itself, or an element of an array key. */
function isPart(value: unknown): boolean {
  return typeof value === 'string' || Number.isFinite(value)
}

function isKey(value: unknown): value is TableKey {
  if (!Array.isArray(value)) return isPart(value)

  // `every` would skip the holes of a sparse array, and so accept them. `findIndex` visits them.
  return value.findIndex((part) => !isPart(part)) < 0
}

/**
 * Throws a `TypeError` for an invalid key. Do not reword its message: the error can become a command's stored outcome,
 * which must be the same in every release.
 */
export function checkKey(key: unknown, table: string): void {
  if (isKey(key)) return

  const found = key === undefined || key === null || typeof key === 'number' ? String(key) : `this ${typeof key}`
  throw new TypeError(`a key of table ${table} must be a string, a finite number or an array of those, not ${found}`)
}

/**
 * Parses a key from its JSON, or throws `Malformed`. A string key is returned as a new string. That matters because V8
 * lets a slice of a string keep the whole original in memory.
 */
export function parseKey(text: string): TableKey {
  const key = decodeValue(text)
  if (!isKey(key)) throw new Malformed('a table has an invalid key')
  return key
}

/** Returns a negative number if `a` comes first, a positive one if `b` does, and 0 if the keys are equal. */
export function compareKeys(a: TableKey, b: TableKey): number {
  if (typeof a !== typeof b) return rankOf(a) - rankOf(b)
  if (typeof a === 'object' && typeof b === 'object') return compareArrays(a, b)

  if (a === b) return 0
  return a < b ? -1 : 1
}

/** The first elements that differ decide. If one array ends before that, the shorter array comes first. */
function compareArrays(a: readonly (string | number)[], b: readonly (string | number)[]): number {
  for (let i = 0; ; i++) {
    const left = a[i]
    const right = b[i]
    if (left === undefined || right === undefined) return a.length - b.length
    if (left !== right) return compareKeys(left, right)
  }
}

/** Orders the types of keys: numbers, strings, and then arrays. */
function rankOf(key: TableKey): number {
  if (typeof key === 'number') return 0
  return typeof key === 'string' ? 1 : 2
}

/** Whether a string or an array begins with `prefix`. A number is a prefix only of itself. */
export function hasPrefix(key: TableKey, prefix: TableKey): boolean {
  if (typeof prefix === 'object') return typeof key === 'object' && prefix.every((part, i) => part === key[i])
  return typeof key === 'string' && typeof prefix === 'string' ? key.startsWith(prefix) : key === prefix
}
