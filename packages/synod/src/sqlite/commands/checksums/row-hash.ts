/**
 * Hashes the rows of a database, for the checksums that members compare. SQL passes a row's values to a JavaScript
 * function, which folds them into one hash, as in `values.reduce(hashed, 0)`.
 *
 * There are two variants of that function:
 *
 * - `hashed` is the original. It mishandles texts with a NUL and empty blobs, but must stay as it is.
 * - `hashedWhole` handles both, provided that the SQL selects each column through `wholeValue`.
 *
 * @module
 */
import { crc32 } from 'node:zlib'
import { isInstance } from '../../../core/index.ts'
import type { SqlValue } from '../../database.ts'

/** SQLite limits the number of arguments of a function. */
const columnsPerCall = 100
/** The possible results of `typeof` for a value, whose index goes into the hash. Null and blobs are both `object`. */
const types = ['object', 'bigint', 'number', 'string']

/**
 * Splits a table's columns into groups, each small enough for one call. A group's `seed` is hashed along with its
 * values, so that the same values give another hash in another table or group.
 */
export function groupsOf(table: string, columns: readonly string[]): { seed: number; values: string[] }[] {
  const groups = []
  for (let at = 0; at < columns.length; at += columnsPerCall)
    groups.push({ seed: crc32(table) + at, values: columns.slice(at, at + columnsPerCall) })
  return groups
}

/**
 * Returns the hash of a row so far, extended by one more value.
 *
 * It has two flaws, which must stay because members compare the result with released builds. First, it ignores the part
 * of a text after a NUL. Second, on Node.js 24.12, `crc32` returns 0 for an empty blob, which loses the earlier values.
 */
export function hashed(hash: number, value: SqlValue): number {
  const data = isInstance(value, Uint8Array) ? value : beforeNul(String(value))
  const withValueAndType = crc32(data, hash) ^ types.indexOf(typeof value)

  // Multiplying by a large odd constant mixes the bits. That marks the boundary between two values, and keeps two
  // changes from cancelling each other when the hashes of rows are added up.
  return Math.imul(withValueAndType, 0x9e3779b1) >>> 0
}

/** Some versions of Node.js cut a text off at its first NUL. To agree with them, all versions hash only that part. */
function beforeNul(text: string): string {
  const end = text.indexOf('\0')
  return end < 0 ? text : text.slice(0, end)
}

/**
 * Like `hashed`, but an empty blob gives the same result on every Node.js version. To cover the text after a NUL too,
 * select the value with `wholeValue`.
 */
export function hashedWhole(hash: number, value: SqlValue): number {
  return hashed(hash, isEmptyBlob(value) ? 'empty blob' : value)
}

export function isEmptyBlob(value: SqlValue): boolean {
  return isInstance(value, Uint8Array) && value.length === 0
}

/** Returns SQL for a column's value, in which a text with a NUL becomes a blob, so that it is hashed completely. */
export function wholeValue(column: string): string {
  return `CASE WHEN ${hasNul(column)} THEN CAST(${column} AS BLOB) ELSE ${column} END`
}

/** Returns SQL that is true if the column has a text with a NUL. */
export function hasNul(column: string): string {
  return `typeof(${column}) = 'text' AND instr(CAST(${column} AS BLOB), x'00')`
}
