import { formatVersions, Malformed, Reader, type Checksum, type Codec, type Writer } from '../core/index.ts'

// The bytes of a journal, which journal.ts writes and recovery.ts reads (docs/contribute/formats.md has the tables). A
// journal consists of _segments_, which are files of fixed size:
//
//   | head | record | record | ... | unused | copy of the head |
//
// - The head holds the engine's checkpoint.
// - Each record holds one _flush_: everything that was appended for one write. It has a header, a _control_ part with
//   the encoded fields, and a _payload_ with the commands, which carry their own checksums.
// - The unused part holds what it held before: zeros, or records of an earlier segment, whose checksums have another
//   seed.
//
// An _offset_ counts the bytes of one file. A _position_ counts the record bytes of the whole journal. All numbers are
// little-endian.

/** A head and the records of its segment have one format version: this one, unless an earlier release wrote them. */
export const formatVersion: number = formatVersions.highest
/** A record stores its version minus this one. The same difference is the seed of a head's checksum. */
const baseVersion = 3

const segmentMagic = [0x53, 0x59, 0x4e, 0x4f, 0x44, 0x4a, 0x4e, 0x4c] // "SYNODJNL"
/** The offsets of a head's fields, after the magic. The checksum covers everything from `length` on. */
const headField = {
  version: 8,
  checksum: 12,
  length: 16,
  checkpointLength: 20,
  id: 24,
  start: 32,
  index: 40,
  seed: 48,
  epoch: 52,
} as const
const headHeaderLength = 56
/** A head's length is a multiple of this, so that no sector holds parts of both a head and a record. */
export const headAlignment = 4096

const recordMagic = 0x524e5953 // "SYNR"
/** The first byte of every record. */
export const recordFirstByte: number = recordMagic & 0xff
/**
 * The offsets of a record's fields, after the magic. The checksum covers the rest of the header and the control part.
 */
const recordField = { checksum: 4, control: 8, payload: 12, position: 16, synced: 24, epoch: 32, version: 36 } as const
export const recordHeaderLength = 40
/** Records begin at a multiple of this. */
export const recordAlignment = 8

export interface SegmentHead {
  /** The format version of the checkpoint. */
  readonly version: number
  readonly id: number
  /** Position of its first record in the whole journal. Everything before it was synced when this head was written. */
  readonly start: number
  /**
   * The last index of the log when the segment began. Once the log is compacted up to it, the segments before this one
   * can go. `checkpointLost` in a head that was reconstructed.
   */
  readonly index: number
  /** The checksum seed. It differs for each use of a file, so a stale record is never accepted. See `seedOf`. */
  readonly seed: number
  /** The epoch in which the segment began. See `RecordHeader`. */
  readonly epoch: number
  /** Bytes until the first record, a multiple of `headAlignment`. */
  readonly length: number
  /** The engine's checkpoint, as its codec wrote it; empty in a head that was reconstructed. */
  readonly checkpoint: Uint8Array
}

/** The bytes in [from, to). */
export interface ByteRange {
  readonly from: number
  readonly to: number
}

/** One segment as it was found on the disk. */
export interface SegmentFile {
  readonly id: number
  readonly bytes: Uint8Array
  /** Sorted and without overlaps. `bytes` has zeros in these ranges. */
  readonly unreadable: readonly ByteRange[]
}

/**
 * The index of a segment whose checkpoint is lost. A journal cannot begin with such a segment: there would be no state
 * to begin with.
 */
export const checkpointLost: number = Number.MAX_SAFE_INTEGER

export interface RecordHeader {
  readonly version: number
  /** The lengths of the control part and of the payload. */
  readonly control: number
  readonly payload: number
  readonly position: number
  /** When the record was written, the journal was known to be synced up to this position. */
  readonly synced: number
  /** Increases with each startup. */
  readonly epoch: number
}

/** The file has a format version that this release does not support. */
export class UnknownFormat extends Error {
  override readonly name = 'UnknownFormat'
}

function isSupported(version: number): boolean {
  return version >= formatVersions.lowest && version <= formatVersions.highest
}

function unknownFormat(version: number): UnknownFormat {
  return new UnknownFormat(
    `the journal has format version ${version}, but this release supports version ${formatVersion}: start the version of Synod that wrote it`,
  )
}

/**
 * The first segment's seed is random, and each next one is greater by one. So any head gives the seeds of all segments.
 * The records of a segment can then be found even if both of its heads are lost.
 */
export function seedOf(id: number, known: Pick<SegmentHead, 'id' | 'seed'>): number {
  return (known.seed + id - known.id) >>> 0
}

/** Rounds up to where the next record can begin. */
export function aligned(length: number): number {
  return Math.ceil(length / recordAlignment) * recordAlignment
}

export function recordLength(control: number, payload: number): number {
  return aligned(recordHeaderLength + control + payload)
}

/** Pass `length` to replace a head that records already follow. By default the head is as long as it needs to be. */
export function encodeHead(head: Omit<SegmentHead, 'length'> & { length?: number }, checksum: Checksum): Uint8Array {
  const length = head.length ?? Math.ceil((headHeaderLength + head.checkpoint.length) / headAlignment) * headAlignment
  const bytes = new Uint8Array(length)
  const view = new DataView(bytes.buffer)

  bytes.set(segmentMagic, 0)
  view.setUint32(headField.version, head.version, true)
  view.setUint32(headField.length, length, true)
  view.setUint32(headField.checkpointLength, head.checkpoint.length, true)
  setU53(view, headField.id, head.id)
  setU53(view, headField.start, head.start)
  setU53(view, headField.index, head.index)
  view.setUint32(headField.seed, head.seed, true)
  view.setUint32(headField.epoch, head.epoch, true)
  bytes.set(head.checkpoint, headHeaderLength)

  const sum = checksum(bytes.subarray(headField.length), head.version - baseVersion)
  view.setUint32(headField.checksum, sum, true)
  return bytes
}

/**
 * The head of segment `id`. Its copy at the end of the file serves if the one at the beginning is damaged, or still
 * belongs to an earlier use of the file. Without the copy, one bad sector could make the first segment in use
 * unreadable. Throws `UnknownFormat` if the file holds heads of another version only.
 */
export function readHead(file: Uint8Array, id: number, checksum: Checksum): SegmentHead | undefined {
  const copies = [file, ...copyIn(file)]
  const found = copies.map((bytes) => decodeHead(bytes, checksum)).find((head) => head?.id === id)
  if (found !== undefined) return found

  // No valid head was found. If the bytes begin like heads, but only of unsupported versions, they are not just damage.
  const [version, ...others] = copies.flatMap((bytes) => versionIn(bytes) ?? [])
  if (version !== undefined && ![version, ...others].some(isSupported)) throw unknownFormat(version)
  return undefined
}

/** Whether both copies of the head are as they were written: not damaged, not torn, and not of an earlier segment. */
export function hasBothHeads(file: Uint8Array, head: SegmentHead, checksum: Checksum): boolean {
  const expected = encodeHead(head, checksum)
  const copy = file.length - expected.length

  // A loop, because `every` calls a function for each byte.
  for (let i = 0; i < expected.length; i++) {
    if (file[i] !== expected[i] || file[copy + i] !== expected[i]) return false
  }
  return true
}

/**
 * Whether the file has lost records because it was truncated. In a complete file, the copy of the head follows the last
 * record. In a truncated one, a record extends into the place where that copy would be. `at` is the offset after the
 * last readable record that begins before that place.
 */
export function isCutShort(file: Uint8Array, head: SegmentHead, at: number, checksum: Checksum): boolean {
  const end = file.length - head.length
  if (at > end) return true
  if (decodeHead(file.subarray(end), checksum)?.id === head.id) return false

  const view = new DataView(file.buffer, file.byteOffset, file.byteLength)
  // The checksum of such a record may be impossible to verify, but no stale record has the right position.
  for (; at + recordHeaderLength <= file.length; at += recordAlignment) {
    if (view.getUint32(at, true) !== recordMagic) continue
    if (getU53(view, at + recordField.position) !== head.start + at - head.length) continue

    const control = view.getUint32(at + recordField.control, true)
    const payload = view.getUint32(at + recordField.payload, true)
    if (at + recordLength(control, payload) > end) return true
  }
  return false
}

/** The copy of the head, as a list of at most one: the bytes from the last page that begins with the magic. */
function copyIn(file: Uint8Array): Uint8Array[] {
  for (let at = file.length - headAlignment; at >= headAlignment; at -= headAlignment) {
    if (file[at] === segmentMagic[0] && versionIn(file.subarray(at)) !== undefined) return [file.subarray(at)]
  }
  return []
}

/** Whether the file begins as the head of segment `id` does, whatever follows. */
export function isHeadOf(file: Uint8Array, id: number): boolean {
  if (versionIn(file) === undefined) return false
  return getU53(new DataView(file.buffer, file.byteOffset, file.byteLength), headField.id) === id
}

/** Returns the version in a head, or undefined if the bytes do not begin like one. */
function versionIn(bytes: Uint8Array): number | undefined {
  if (bytes.length < headHeaderLength || !segmentMagic.every((byte, i) => bytes[i] === byte)) return undefined
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(headField.version, true)
}

/** Returns undefined if the head is absent, torn or damaged. The caller can tell which from the earlier segments. */
function decodeHead(bytes: Uint8Array, checksum: Checksum): SegmentHead | undefined {
  const version = versionIn(bytes)
  if (version === undefined || !isSupported(version)) return undefined

  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const length = view.getUint32(headField.length, true)
  const checkpoint = view.getUint32(headField.checkpointLength, true)
  if (length > bytes.length || length % headAlignment !== 0 || headHeaderLength + checkpoint > length) return undefined

  const sum = checksum(bytes.subarray(headField.length, length), version - baseVersion)
  if (sum !== view.getUint32(headField.checksum, true)) return undefined

  return {
    version,
    id: getU53(view, headField.id),
    start: getU53(view, headField.start),
    index: getU53(view, headField.index),
    seed: view.getUint32(headField.seed, true),
    epoch: view.getUint32(headField.epoch, true),
    length,
    // A copy, because the head stays in memory, and a view would keep the whole segment there.
    checkpoint: bytes.slice(headHeaderLength, headHeaderLength + checkpoint),
  }
}

/**
 * Writes header, control and payload to the start of `out`, which must be long enough. Returns the length, padding
 * included.
 */
export function encodeRecord(
  header: Omit<RecordHeader, 'version' | 'control' | 'payload'>,
  body: Writer,
  seed: number,
  checksum: Checksum,
  out: Uint8Array,
): number {
  const view = new DataView(out.buffer, out.byteOffset, out.byteLength)
  const length = recordLength(body.length, body.payloadLength)

  view.setUint32(0, recordMagic, true)
  view.setUint32(recordField.control, body.length, true)
  view.setUint32(recordField.payload, body.payloadLength, true)
  setU53(view, recordField.position, header.position)
  setU53(view, recordField.synced, header.synced)
  view.setUint32(recordField.epoch, header.epoch, true)
  view.setUint32(recordField.version, body.version - baseVersion, true)

  out.set(body.control.subarray(0, body.length), recordHeaderLength)
  let at = recordHeaderLength + body.length
  view.setUint32(recordField.checksum, checksum(out.subarray(recordField.control, at), seed), true)

  for (const part of body.payload) {
    out.set(part, at)
    at += part.length
  }
  out.fill(0, at, length)
  return length
}

/**
 * The record header at `at`, if header and control are as they were written under this seed. The payload is not
 * checked.
 */
export function decodeRecordHeader(
  file: Uint8Array,
  view: DataView,
  at: number,
  seed: number,
  checksum: Checksum,
): RecordHeader | undefined {
  if (at + recordHeaderLength > file.length || view.getUint32(at, true) !== recordMagic) return undefined

  const control = view.getUint32(at + recordField.control, true)
  const payload = view.getUint32(at + recordField.payload, true)
  if (control > file.length || payload > file.length || at + recordLength(control, payload) > file.length)
    return undefined

  const controlEnd = at + recordHeaderLength + control
  const sum = checksum(file.subarray(at + recordField.control, controlEnd), seed)
  if (sum !== view.getUint32(at + recordField.checksum, true)) return undefined

  return {
    version: baseVersion + view.getUint32(at + recordField.version, true),
    control,
    payload,
    position: getU53(view, at + recordField.position),
    synced: getU53(view, at + recordField.synced),
    epoch: view.getUint32(at + recordField.epoch, true),
  }
}

/**
 * Commands are views of the bytes that were read, and keep them in memory. Those before this offset are copied, so that
 * a few commands do not hold on to a whole, nearly empty segment.
 */
const copiedBytes = 1024 * 1024

/** Returns the records of a flush, or undefined if a command's checksum does not match. Throws `UnknownFormat`. */
export function decodeBody<Durable>(
  file: Uint8Array,
  at: number,
  header: RecordHeader,
  codec: Pick<Codec<unknown, Durable>, 'readRecord'>,
  checksum: Checksum,
): Durable[] | undefined {
  const { version } = header
  if (!isSupported(version)) throw unknownFormat(version)

  const control = at + recordHeaderLength
  const payload = control + header.control
  const end = payload + header.payload
  const body = end <= copiedBytes ? file.slice(control, end) : file.subarray(control, end)
  const input = new Reader(body.subarray(0, header.control), body.subarray(header.control), checksum, version)

  try {
    const records: Durable[] = []
    while (input.at < input.end) records.push(codec.readRecord(input))
    input.done()
    return records
  } catch (error) {
    if (error instanceof Malformed) return undefined
    throw error
  }
}

/** Stores a safe integer in eight bytes. */
function setU53(view: DataView, at: number, value: number): void {
  view.setUint32(at, value % 0x1_0000_0000, true)
  view.setUint32(at + 4, Math.floor(value / 0x1_0000_0000), true)
}

/** Reads the low 53 bits of eight bytes. */
function getU53(view: DataView, at: number): number {
  return (view.getUint32(at + 4, true) % 0x20_0000) * 0x1_0000_0000 + view.getUint32(at, true)
}
