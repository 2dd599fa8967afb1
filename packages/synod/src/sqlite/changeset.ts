/** The values of a row. An update omits those that are unchanged. */
export type Fields = readonly (Field | undefined)[]

export interface Field {
  readonly type: number
  readonly bytes: Buffer
}

/** A row that was inserted, updated or deleted. Its first column is the primary key. */
export interface RowChange {
  readonly key: Buffer
  readonly before: Fields
  readonly after: Fields
}

const [deleted, inserted] = [9, 18]
const [omitted, text, blob, nullValue] = [0, 3, 4, 5]

/** Reads the changeset of a session that is attached to one table. */
export function* changesIn(changeset: Uint8Array): Generator<RowChange> {
  if (changeset.length === 0) return
  const bytes = Buffer.from(changeset.buffer, changeset.byteOffset, changeset.length)
  let at = 1
  const varint = (): number => {
    for (let value = 0; ;) {
      const byte = bytes.readUInt8(at++)
      value = value * 128 + (byte & 127)
      if (byte < 128) return value
    }
  }
  const field = (): Field | undefined => {
    const type = bytes.readUInt8(at++)
    if (type === omitted) return undefined
    const fixedLength = type === nullValue ? 0 : 8
    const length = type === text || type === blob ? varint() : fixedLength
    return { type, bytes: bytes.subarray(at, (at += length)) }
  }
  const length = varint()
  // The header goes on with a flag for each column, and the table's name.
  at = bytes.indexOf(0, at + length) + 1
  while (at < bytes.length) {
    const operation = bytes.readUInt8(at)
    at += 2
    const before = operation === inserted ? [] : Array.from({ length }, field)
    const after = operation === deleted ? [] : Array.from({ length }, field)
    yield { key: (before[0] ?? after[0])?.bytes ?? Buffer.alloc(0), before, after }
  }
}
