/**
 * Hashes the values of a row, for the checksums with which members compare their databases. A row's hash is built by
 * folding its values, as in `values.reduce(hashed, 0)`. SQL passes them to a JavaScript function, so this file also has
 * the SQL that prepares those arguments.
 *
 * @module
 */
import { crc32 } from 'node:zlib'
import { isInstance } from '../core/index.ts'
import type { SqlValue } from './database.ts'

/** SQLite limits the number of arguments of a function. */
const columnsPerCall = 100
/** A type's index here is part of a value's hash. Null and blobs are objects. */
const types = ['object', 'bigint', 'number', 'string']

/** Splits a table's columns into the arguments of several calls, each with a seed for its hash. */
export function groupsOf(table: string, columns: readonly string[]): { seed: number; values: string[] }[] {
  const groups = []
  for (let at = 0; at < columns.length; at += columnsPerCall)
    groups.push({ seed: crc32(table) + at, values: columns.slice(at, at + columnsPerCall) })
  return groups
}

/**
 * Adds a value to a row's hash. Members compare the result with released builds, so it must keep its two gaps. It omits
 * text after a NUL. On Node.js 24.12 it also omits the values before an empty blob, for which `crc32` returns 0.
 */
export function hashed(hash: number, value: SqlValue): number {
  const data = isInstance(value, Uint8Array) ? value : beforeNul(String(value))
  // The multiplication separates the values, and keeps two changes from cancelling each other in the sum.
  return Math.imul(crc32(data, hash) ^ types.indexOf(typeof value), 0x9e3779b1) >>> 0
}

/** Some versions of Node.js pass only this part of a text, and members on different versions must agree. */
function beforeNul(text: string): string {
  const end = text.indexOf('\0')
  return end < 0 ? text : text.slice(0, end)
}

/** Like `hashed`, but the same on every Node.js version. It omits nothing if the value comes from `wholeValue`. */
export function hashedWhole(hash: number, value: SqlValue): number {
  return hashed(hash, isEmptyBlob(value) ? 'empty blob' : value)
}

export function isEmptyBlob(value: SqlValue): boolean {
  return isInstance(value, Uint8Array) && value.length === 0
}

/** Returns SQL that passes a text as a blob if it contains a NUL. */
export function wholeValue(column: string): string {
  return `CASE WHEN ${hasNul(column)} THEN CAST(${column} AS BLOB) ELSE ${column} END`
}

/** Returns SQL that is true if the column has a text with a NUL. */
export function hasNul(column: string): string {
  return `typeof(${column}) = 'text' AND instr(CAST(${column} AS BLOB), x'00')`
}
