import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ProtoReader, WireError } from 'synod/internal/wire'
import { decode } from '../proto/codec.ts'
import type { Decoded } from '../proto/message-types.ts'

// Reads and verifies the records in the files of etcd's write-ahead log (WAL). Each file is a series of frames,
// followed by zeros in its unwritten part. A frame has:
//
//     head      u64, little-endian: the record's length in the low 56 bits, and the padding's length in the next 3
//     record    protobuf walpb.Record: a type, a CRC-32C of the data of all records so far, and the data
//     padding   up to 7 bytes

export const recordTypes = {
  /** The data is a log entry (raftpb.Entry). */
  entry: 2,
  /** The data is Raft's state (raftpb.HardState), which includes the commit index. */
  state: 3,
  /** Begins each file, and carries over the CRC from the previous one. */
  crc: 4,
} as const
/** The number of the protobuf field that has a record's data. It is the last field. */
const recordDataField = 3

const frameHeadBytes = 8
/** An interrupted write ends at a multiple of this. */
const sectorBytes = 512

/**
 * Yields the records of these files in order, and verifies their CRCs. If etcd crashed in the middle of writing its
 * last record, that record is dropped. Any other damage throws `WireError`.
 */
export function* checkedRecords(directory: string, names: readonly string[]): Generator<Decoded<'walpb.Record'>, void> {
  let crc: number | undefined
  for (const name of names) {
    const file = readFileSync(join(directory, name))
    const written = writtenPart(file)
    let at = 0
    // The frames end where only zeros remain.
    while (written.subarray(at).some((byte) => byte !== 0)) {
      const { start, end, hasValidLength } = recordBounds(file, at)
      const record = hasValidLength ? recordIn(file.subarray(start, end), crc) : undefined
      if (record === undefined) {
        // There are two possible causes: damage, or a crash in the middle of the log's last write. etcd had not synced
        // that write, so it had not acknowledged it either, and nothing is lost without it.
        const reachesUnwrittenEnd = name === names.at(-1) && end > written.length
        if (reachesUnwrittenEnd && isCutOff(written.subarray(start))) return
        throw new WireError(`${name} is damaged at byte ${at}`)
      }

      yield record
      crc = record.crc
      at = end + paddingBytes(file, at)
    }
  }
}

/** Where the record of the frame at `at` starts and ends, according to the frame's head. */
function recordBounds(file: Buffer, at: number): { start: number; end: number; hasValidLength: boolean } {
  const start = at + frameHeadBytes
  // If the file ends within the head, the record counts as extending past the end.
  if (start > file.length) return { start, end: Infinity, hasValidLength: false }

  // Node.js reads at most six of the length's seven bytes, which is enough for any file.
  const end = start + file.readUIntLE(at, 6)
  return { start, end, hasValidLength: end > start && end <= file.length }
}

/** The length of the padding in the frame at `at`. It is in the low three bits of the head's last byte. */
function paddingBytes(file: Buffer, at: number): number {
  return file.readUInt8(at + frameHeadBytes - 1) & 0b111
}

/** The file without the sectors of zeros at its end. */
function writtenPart(file: Buffer): Buffer {
  const zeros = Buffer.alloc(sectorBytes)
  let end = Math.ceil(file.length / sectorBytes) * sectorBytes
  while (end > 0 && file.subarray(end - sectorBytes, end).equals(zeros)) end -= sectorBytes
  return file.subarray(0, end)
}

/**
 * Decodes a record. Returns undefined if it is malformed, or if its CRC does not follow from `previousCrc`. The first
 * record that is read has no previous CRC. It must be of the type `crc`, and supplies the starting value.
 */
function recordIn(bytes: Uint8Array, previousCrc: number | undefined): Decoded<'walpb.Record'> | undefined {
  try {
    const record = decode('walpb.Record', bytes)
    if (previousCrc === undefined) return record.type === recordTypes.crc ? record : undefined
    return record.crc === crc32c(record.data, previousCrc) ? record : undefined
  } catch (error) {
    if (error instanceof WireError) return undefined
    throw error
  }
}

/**
 * Whether `rest`, the written bytes from the start of a record, ends before the record's data is complete. If the data
 * is all there, the write was not interrupted: the length in the frame's head is damaged, and more records may follow.
 */
function isCutOff(rest: Uint8Array): boolean {
  const input = new ProtoReader(rest)
  try {
    for (let field = input.next(); field !== 0; field = input.next()) {
      input.skip()
      if (field === recordDataField) return false
    }
  } catch (error) {
    // The reader throws `WireError` when it runs out of bytes.
    if (!(error instanceof WireError)) throw error
  }
  return true
}

/** The lookup table for CRC-32C, whose polynomial is named after Castagnoli. */
const castagnoli = Int32Array.from({ length: 256 }, (_, byte) => {
  let value = byte
  for (let bit = 0; bit < 8; bit++) value = (value >>> 1) ^ (value & 1 ? 0x82f6_3b78 : 0)
  return value
})

/** Continues the CRC `previousCrc` over `bytes`. */
export function crc32c(bytes: Uint8Array, previousCrc: number): number {
  let crc = ~previousCrc
  for (let i = 0; i < bytes.length; i++) crc = (crc >>> 8) ^ (castagnoli[(crc ^ (bytes[i] ?? 0)) & 0xff] ?? 0)
  return ~crc >>> 0
}
