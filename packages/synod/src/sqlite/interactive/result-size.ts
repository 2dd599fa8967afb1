/**
 * Limits the size of results, for a session that sends them over the network. Rows are counted while they are read, so
 * a query over a large table fails before it has filled the heap.
 *
 * @module
 */
import type { SqlValue } from '../database.ts'

/** What a value counts besides its length. That is about what the JSON around it takes. */
export const bytesPerValue = 32

export class ResultTooLarge extends Error {
  /** SQLITE_TOOBIG, in the field in which Node.js reports SQLite's result code. */
  readonly errcode: number = 18

  constructor(bytesMax: number) {
    super(
      `the result is larger than ${bytesMax / 2 ** 20} MiB: select fewer columns, or read the rows in parts with LIMIT`,
    )
  }
}

export function bytesOfRow(row: readonly SqlValue[]): number {
  let bytes = row.length * bytesPerValue
  for (const value of row) if (typeof value === 'string' || ArrayBuffer.isView(value)) bytes += value.length
  return bytes
}

/** Throws `ResultTooLarge` at the first row beyond the limit. */
export function rowsWithin(bytesMax: number, source: IterableIterator<SqlValue[]>): SqlValue[][] {
  const rows: SqlValue[][] = []
  let bytes = 0

  try {
    for (const row of source) {
      bytes += bytesOfRow(row)
      if (bytes > bytesMax) throw new ResultTooLarge(bytesMax)
      rows.push(row)
    }
    return rows
  } finally {
    // Node.js does not reset a statement whose step has failed, and would report that error again at its next use.
    source.return?.()
  }
}
