/**
 * Reads the changeset of a SQLite session that is attached to one table. The format is described at the top of
 * sqlite3session.c:
 *
 * - A header: the byte `T`, the number of columns as a varint, a flag for each column, and the table's name up to a
 *   NUL.
 * - For each changed row: its operation, one more byte, its old values unless it is new, and its new ones unless it is
 *   deleted.
 * - For each value: its type, and then 8 bytes for a number, or a varint length and the bytes for a text or a blob.
 *
 * @module
 */

/** The values of a row. An update omits those that are unchanged. */
export type Fields = readonly (Field | undefined)[]

interface Field {
  readonly type: number
  readonly bytes: Buffer
}

/** A row that was inserted, updated or deleted. Its first column is the primary key. */
export interface RowChange {
  readonly key: Buffer
  readonly before: Fields
  readonly after: Fields
}

// SQLite's codes. Any other operation is an update, and any other type is a number.
const operations = { delete: 9, insert: 18 }
const types = { omitted: 0, text: 3, blob: 4, null: 5 }

export function* changesIn(changeset: Uint8Array): Generator<RowChange> {
  if (changeset.length === 0) return

  const bytes = Buffer.from(changeset.buffer, changeset.byteOffset, changeset.length)
  // Start after the byte `T`.
  let at = 1

  // Each byte has seven bits of the number, the highest first. Its top bit is set if more follow.
  const readVarint = (): number => {
    let value = 0
    for (;;) {
      const byte = bytes.readUInt8(at++)
      value = value * 128 + (byte & 127)
      if (byte < 128) return value
    }
  }

  const readField = (): Field | undefined => {
    const type = bytes.readUInt8(at++)
    if (type === types.omitted) return undefined

    const fixedLength = type === types.null ? 0 : 8
    const length = type === types.text || type === types.blob ? readVarint() : fixedLength
    const start = at
    at += length
    return { type, bytes: bytes.subarray(start, at) }
  }

  // Skip the rest of the header.
  const columns = readVarint()
  at = bytes.indexOf(0, at + columns) + 1

  while (at < bytes.length) {
    const operation = bytes.readUInt8(at)
    // Skip the operation and the byte after it.
    at += 2

    const before = operation === operations.insert ? [] : Array.from({ length: columns }, readField)
    const after = operation === operations.delete ? [] : Array.from({ length: columns }, readField)
    yield { key: (before[0] ?? after[0])?.bytes ?? Buffer.alloc(0), before, after }
  }
}
