/**
 * Limits the size of results, for a session that sends them over the network. Rows are counted while they are read, so
 * a query over a large table fails before it has filled the heap.
 *
 * @module
 */
import type { SqlValue } from '../../sqlite/database.ts'

/** What a value counts besides its length. That is about what the JSON around it takes. */
export const bytesPerValue = 32

/** SQLite's own limit on one text, blob or stored row. */
export const sqliteValueBytesMax = 1_000_000_000

/** SQLITE_TOOBIG */
const tooBigCode = 18
/** SQLITE_NOMEM */
const noMemoryCode = 7

export interface ResultSize {
  bytes: number
  /** Each blob is an object of its own, which takes far more memory than `bytesPerValue`. */
  blobs: number
}

export interface ResultLimit {
  /** SQLite fails a statement that needs a larger text, blob or stored row. */
  readonly valueBytesMax: number
  /** Called with the size that a result has reached. Throws `ResultRefused` to stop its statement. */
  check(size: Readonly<ResultSize>): void
}

/** Ends a statement between its rows. SQLite sees no failure, so a write keeps its changes. */
export class ResultRefused extends Error {
  /** SQLite's result code. */
  readonly errcode: number

  constructor(message: string, errcode: number) {
    super(message)
    this.errcode = errcode
  }
}

export function resultTooLarge(bytesMax: number): ResultRefused {
  return new ResultRefused(
    `the result is larger than ${bytesMax / 2 ** 20} MiB: select fewer columns, or read the rows in parts with LIMIT`,
    tooBigCode,
  )
}

export function resultOutOfMemory(): ResultRefused {
  return new ResultRefused('out of memory', noMemoryCode)
}

/** Returns a limit that depends only on sizes. */
export function fixedLimit(bytesMax: number, valueBytesMax: number = sqliteValueBytesMax): ResultLimit {
  return {
    valueBytesMax,
    check: ({ bytes }) => {
      if (bytes > bytesMax) throw resultTooLarge(bytesMax)
    },
  }
}

export function countRow(size: ResultSize, row: readonly SqlValue[]): void {
  size.bytes += row.length * bytesPerValue

  for (const value of row) {
    const isBlob = ArrayBuffer.isView(value)
    if (isBlob) size.blobs++
    if (isBlob || typeof value === 'string') size.bytes += value.length
  }
}

/** A short query can have thousands of columns with long names. */
export function sizeOfColumns(names: readonly string[], types: readonly string[]): ResultSize {
  const size = { bytes: 0, blobs: 0 }
  countRow(size, names)
  countRow(size, types)
  return size
}
