/**
 * Limits the size of results, for a session that sends them over the network. Rows are counted while they are read, so
 * a query over a large table fails before it has filled the heap.
 *
 * @module
 */
import type { SqlValue } from '../database.ts'

/** What a value counts besides its length. That is about what the JSON around it takes. */
export const bytesPerValue = 32

/** SQLite's own limit on one text, blob or stored row. */
export const sqliteValueBytesMax = 1_000_000_000

export interface ResultLimit {
  /** SQLite fails a statement that needs a larger text, blob or stored row, if Node.js can tell it to. */
  readonly valueBytesMax: number
  /** Called with the size that a result has reached. Throws `ResultRefused` to stop its statement. */
  check(bytes: number): void
}

export class ResultRefused extends Error {
  /** SQLITE_TOOBIG, in the field in which Node.js reports SQLite's result code. */
  readonly errcode: number = 18
}

export function resultTooLarge(bytesMax: number): ResultRefused {
  return new ResultRefused(
    `the result is larger than ${bytesMax / 2 ** 20} MiB: select fewer columns, or read the rows in parts with LIMIT`,
  )
}

/** Returns a limit that depends only on sizes. */
export function fixedLimit(bytesMax: number, valueBytesMax: number = sqliteValueBytesMax): ResultLimit {
  return {
    valueBytesMax,
    check: (bytes) => {
      if (bytes > bytesMax) throw resultTooLarge(bytesMax)
    },
  }
}

export function bytesOfRow(row: readonly SqlValue[]): number {
  let bytes = row.length * bytesPerValue
  for (const value of row) if (typeof value === 'string' || ArrayBuffer.isView(value)) bytes += value.length
  return bytes
}

/** Throws `ResultRefused` at the first row beyond the limit. */
export function rowsWithin(limit: ResultLimit, source: IterableIterator<SqlValue[]>): SqlValue[][] {
  const rows: SqlValue[][] = []
  let bytes = 0

  try {
    for (const row of source) {
      bytes += bytesOfRow(row)
      limit.check(bytes)
      rows.push(row)
    }
    return rows
  } finally {
    // Node.js does not reset a statement whose step has failed, and would report that error again at its next use.
    source.return?.()
  }
}
