/**
 * SQLite's session extension records the changes to a table as a binary _changeset_. This module decodes the changeset
 * of a single table. The format is described at the top of sqlite3session.c:
 *
 * - The header has the byte `T`, the number of columns as a varint, one byte per column that says whether it is in the
 *   primary key, and the table's name, which ends with a NUL.
 * - Each changed row has a byte for the operation, and a byte for the "indirect" flag, which is ignored here. Then
 *   follow the row's old values (except for an insert), and its new values (except for a delete).
 * - Each value has a byte for its type. A number then has 8 bytes, and a text or blob has a varint length and its
 *   bytes.
 *
 * @module
 */

/** The values of a row, by column. In an update, the columns that are unchanged are undefined. */
export type Fields = readonly (Field | undefined)[]

interface Field {
  readonly type: number
  readonly bytes: Buffer
}

/** A row that was inserted, updated or deleted. */
export interface RowChange {
  /** The value of the first column, which must be the table's primary key. */
  readonly key: Buffer
  /** Empty for an inserted row. */
  readonly before: Fields
  /** Empty for a deleted row. */
  readonly after: Fields
}

// SQLite's codes. Any other operation is an update, and any other type is a number.
const operations = { delete: 9, insert: 18 }
const types = { omitted: 0, text: 3, blob: 4, null: 5 }

/** Each iteration decodes the changes anew, because they would take much more memory than the changeset. */
export function changesIn(changeset: Uint8Array): Iterable<RowChange> {
  return { [Symbol.iterator]: () => decodeChanges(changeset) }
}

function* decodeChanges(changeset: Uint8Array): Generator<RowChange> {
  if (changeset.length === 0) return

  const reader = new ChangesetReader(changeset)
  const columnCount = reader.readHeader()
  while (!reader.isAtEnd) yield reader.readChange(columnCount)
}

class ChangesetReader {
  private readonly bytes: Buffer
  private position = 0

  constructor(changeset: Uint8Array) {
    this.bytes = Buffer.from(changeset.buffer, changeset.byteOffset, changeset.length)
  }

  get isAtEnd(): boolean {
    return this.position >= this.bytes.length
  }

  /** Returns the number of columns, and skips the rest of the header. */
  readHeader(): number {
    // Skip the byte `T`.
    this.position++
    const columnCount = this.readVarint()

    const nameStart = this.position + columnCount
    const nameEnd = this.bytes.indexOf(0, nameStart)
    this.position = nameEnd + 1
    return columnCount
  }

  readChange(columnCount: number): RowChange {
    const operation = this.readByte()
    // Skip the "indirect" flag.
    this.position++

    const before = operation === operations.insert ? [] : this.readFields(columnCount)
    const after = operation === operations.delete ? [] : this.readFields(columnCount)

    const keyField = before[0] ?? after[0]
    return { key: keyField?.bytes ?? Buffer.alloc(0), before, after }
  }

  private readFields(columnCount: number): Fields {
    return Array.from({ length: columnCount }, this.readField)
  }

  private readonly readField = (): Field | undefined => {
    const type = this.readByte()
    if (type === types.omitted) return undefined

    const length = this.readLength(type)
    const start = this.position
    this.position += length
    return { type, bytes: this.bytes.subarray(start, this.position) }
  }

  /** Returns how many bytes a value of this type has. */
  private readLength(type: number): number {
    if (type === types.text || type === types.blob) return this.readVarint()
    return type === types.null ? 0 : 8
  }

  /** Each byte of a varint has seven bits of the number, the highest first. Its top bit is set if more bytes follow. */
  private readVarint(): number {
    let value = 0
    for (;;) {
      const byte = this.readByte()
      value = value * 128 + (byte & 127)
      if (byte < 128) return value
    }
  }

  private readByte(): number {
    return this.bytes.readUInt8(this.position++)
  }
}
