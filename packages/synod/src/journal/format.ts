import {
  formatVersions,
  Malformed,
  Reader,
  recognizeInAllCopies,
  type Checksum,
  type Codec,
  type Writer,
} from '../core/index.ts'

// The bytes of a journal, which journal.ts writes and recovery.ts reads (docs/contribute/formats.md has the tables). A
// journal consists of _segments_, which are files of fixed size:
//
//   | head | record | record | ... | unused | copy of the head |
//
// - The _head_ holds a _checkpoint_: the state of the consensus engine, apart from its log. The copy protects it
//   against a bad sector.
// - A _record_ holds all the items that the engine has appended since the previous write. (The engine's codec calls
//   each item a record too. In this file, they are _items_.) A record has a _header_ of fixed size, a _control_ part
//   with the items' encoded fields, and a _payload_ with the clients' commands, which carry their own checksums.
// - Files are reused without being erased, so the unused part may hold records of an earlier segment. Those are never
//   mistaken for current ones, because each segment starts its checksums from a different _seed_.
//
// An _offset_ counts the bytes of one file. A _position_ counts the record bytes of the whole journal. All numbers are
// little-endian.

/** The version that this release writes. A head and the records of its segment always have the same version. */
export const formatVersion: number = formatVersions.highest
/**
 * Two places in the format count versions from this one, so that version 3 becomes 0, and version 4 becomes 1:
 *
 * - the version field of a record's header
 * - the initial value of a head's checksum (but the head's version field has the full number)
 */
const baseVersion = 3

const segmentMagic = [0x53, 0x59, 0x4e, 0x4f, 0x44, 0x4a, 0x4e, 0x4c] // "SYNODJNL"
/** The offsets of a head's fields, after the magic. The checksum covers everything from `length` on. */
const headOffsets = {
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
/** In a head, the checkpoint begins at this offset, after the fields above. */
const checkpointOffset = 56
/** A head's length is a multiple of this, so that no sector holds parts of both a head and a record. */
export const headAlignment = 4096

const recordMagic = 0x524e5953 // "SYNR"
/** The first byte of every record. */
export const recordFirstByte: number = recordMagic & 0xff
/**
 * The offsets of a record's fields, after the magic. The checksum covers the rest of the header and the control part.
 */
const recordOffsets = {
  checksum: 4,
  control: 8,
  payload: 12,
  position: 16,
  synced: 24,
  epoch: 32,
  version: 36,
} as const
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
   * The last index of the engine's log when the segment began. Once the log is compacted up to this index, all earlier
   * segments can be released. It is `checkpointLost` if the head was unreadable and had to be reconstructed.
   */
  readonly index: number
  /** The checksum seed. It differs for each use of a file, so a stale record is never accepted. See `seedOf`. */
  readonly seed: number
  /** The number of the startup during which the segment began. */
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
 * The `index` of a head that was reconstructed without its checkpoint. Such a segment cannot become the first one,
 * because there would be no state to start from. No log is ever compacted up to this value, which ensures that.
 */
export const checkpointLost: number = Number.MAX_SAFE_INTEGER

export interface RecordHeader {
  readonly version: number
  /** The length of the control part. */
  readonly control: number
  /** The length of the payload. */
  readonly payload: number
  /** The position at which the record begins. */
  readonly position: number
  /** When the record was written, the journal was known to be synced up to this position. */
  readonly synced: number
  /** Increases with each startup. */
  readonly epoch: number
}

/** The file has a format version that this release does not support. */
export class UnknownFormat extends Error {
  static {
    recognizeInAllCopies(this, 'UnknownFormat')
  }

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
 * Derives the seed of segment `id` from any other segment's head. The first segment's seed is random, and each next one
 * is greater by one. So the records of a segment can be verified even if both copies of its own head are lost.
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

/**
 * Encodes a head, which by default is as long as it needs to be. Pass `length` to rewrite a head in place, where it
 * must fill the space up to the first record.
 */
export function encodeHead(head: Omit<SegmentHead, 'length'> & { length?: number }, checksum: Checksum): Uint8Array {
  const length = head.length ?? Math.ceil((checkpointOffset + head.checkpoint.length) / headAlignment) * headAlignment
  const bytes = new Uint8Array(length)
  const view = new DataView(bytes.buffer)

  bytes.set(segmentMagic, 0)
  view.setUint32(headOffsets.version, head.version, true)
  view.setUint32(headOffsets.length, length, true)
  view.setUint32(headOffsets.checkpointLength, head.checkpoint.length, true)
  setU53(view, headOffsets.id, head.id)
  setU53(view, headOffsets.start, head.start)
  setU53(view, headOffsets.index, head.index)
  view.setUint32(headOffsets.seed, head.seed, true)
  view.setUint32(headOffsets.epoch, head.epoch, true)
  bytes.set(head.checkpoint, checkpointOffset)

  const sum = checksum(bytes.subarray(headOffsets.length), head.version - baseVersion)
  view.setUint32(headOffsets.checksum, sum, true)
  return bytes
}

/**
 * Reads the head of segment `id`. It falls back to the copy at the end of the file if the head at the beginning is
 * damaged, or still belongs to an earlier use of the file. Returns undefined if neither is valid.
 *
 * Throws `UnknownFormat` if the file has heads, but only of versions that this release does not support.
 */
export function readHead(file: Uint8Array, id: number, checksum: Checksum): SegmentHead | undefined {
  const copy = findHeadCopy(file)
  const candidates = copy === undefined ? [file] : [file, copy]
  const found = candidates.map((bytes) => decodeHead(bytes, checksum)).find((head) => head?.id === id)
  if (found !== undefined) return found

  const versions = candidates.map(versionIn).filter((version) => version !== undefined)
  const [firstVersion] = versions
  if (firstVersion !== undefined && !versions.some(isSupported)) throw unknownFormat(firstVersion)
  return undefined
}

/** Whether both copies of the head are as they were written: not damaged, not torn, and not of an earlier segment. */
export function hasBothHeads(file: Uint8Array, head: SegmentHead, checksum: Checksum): boolean {
  const expected = encodeHead(head, checksum)
  const copyOffset = file.length - expected.length

  // A loop, because `every` calls a function for each byte.
  for (let i = 0; i < expected.length; i++) {
    if (file[i] !== expected[i] || file[copyOffset + i] !== expected[i]) return false
  }
  return true
}

/**
 * Whether the file has lost records because its end was cut off. `readEnd` is the offset after the last record that
 * could be read.
 *
 * In a complete file, the last `head.length` bytes are reserved for the copy of the head, and no record reaches into
 * them. If a record does reach into the last `head.length` bytes, the file must once have been longer:
 *
 *     complete:   | head | record 1 | record 2 | record 3 | unused | copy of the head |
 *     cut short:  | head | record 1 | record 2 | rec|
 *                                |<-- head.length ->|
 *                                ^ reservedFrom
 *
 * Here record 2 is readable and ends after `reservedFrom`. If `reservedFrom` fell within record 3 instead, only the
 * header of that unreadable record could show the loss.
 */
export function isCutShort(file: Uint8Array, head: SegmentHead, readEnd: number, checksum: Checksum): boolean {
  const reservedFrom = file.length - head.length
  if (readEnd > reservedFrom) return true

  const endsWithHeadCopy = decodeHead(file.subarray(reservedFrom), checksum)?.id === head.id
  if (endsWithHeadCopy) return false

  // The record that reaches into those bytes may be unreadable, because its own end is gone. So search for its header.
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength)
  for (let at = readEnd; at + recordHeaderLength <= file.length; at += recordAlignment) {
    if (view.getUint32(at, true) !== recordMagic) continue

    // The checksum of such a record may be impossible to verify. To tell the record from a leftover of an earlier
    // segment, check that it states the journal position that belongs to its offset.
    const expectedPosition = head.start + at - head.length
    if (getU53(view, at + recordOffsets.position) !== expectedPosition) continue

    const control = view.getUint32(at + recordOffsets.control, true)
    const payload = view.getUint32(at + recordOffsets.payload, true)
    if (at + recordLength(control, payload) > reservedFrom) return true
  }
  return false
}

/**
 * Returns the end of the file from the copy of the head on. The head's length is not known yet, so this searches
 * backward for an aligned offset at which a head begins.
 */
function findHeadCopy(file: Uint8Array): Uint8Array | undefined {
  for (let at = file.length - headAlignment; at >= headAlignment; at -= headAlignment) {
    // Testing the first byte avoids creating a subarray for most offsets.
    if (file[at] === segmentMagic[0] && versionIn(file.subarray(at)) !== undefined) return file.subarray(at)
  }
  return undefined
}

/** Whether the file begins with a head's magic and this segment ID. The rest of the head may be damaged. */
export function isHeadOf(file: Uint8Array, id: number): boolean {
  if (versionIn(file) === undefined) return false
  return getU53(new DataView(file.buffer, file.byteOffset, file.byteLength), headOffsets.id) === id
}

/** Returns the version in a head, or undefined if the bytes do not begin like one. */
function versionIn(bytes: Uint8Array): number | undefined {
  if (bytes.length < checkpointOffset || !segmentMagic.every((byte, i) => bytes[i] === byte)) return undefined
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength).getUint32(headOffsets.version, true)
}

/** Returns undefined if the head is absent, partly written or damaged. */
function decodeHead(bytes: Uint8Array, checksum: Checksum): SegmentHead | undefined {
  const version = versionIn(bytes)
  if (version === undefined || !isSupported(version)) return undefined

  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const length = view.getUint32(headOffsets.length, true)
  const checkpointLength = view.getUint32(headOffsets.checkpointLength, true)
  const fitsCheckpoint = checkpointOffset + checkpointLength <= length
  if (length > bytes.length || length % headAlignment !== 0 || !fitsCheckpoint) return undefined

  const sum = checksum(bytes.subarray(headOffsets.length, length), version - baseVersion)
  if (sum !== view.getUint32(headOffsets.checksum, true)) return undefined

  return {
    version,
    id: getU53(view, headOffsets.id),
    start: getU53(view, headOffsets.start),
    index: getU53(view, headOffsets.index),
    seed: view.getUint32(headOffsets.seed, true),
    epoch: view.getUint32(headOffsets.epoch, true),
    length,
    // A copy, because the head stays in memory, and a view would keep the whole segment there.
    checkpoint: bytes.slice(checkpointOffset, checkpointOffset + checkpointLength),
  }
}

/**
 * Writes header, control and payload to the start of `out`, which must be long enough. Returns the length, padding
 * included. `body` holds the encoded items. Its `length` is that of the control part alone.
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
  view.setUint32(recordOffsets.control, body.length, true)
  view.setUint32(recordOffsets.payload, body.payloadLength, true)
  setU53(view, recordOffsets.position, header.position)
  setU53(view, recordOffsets.synced, header.synced)
  view.setUint32(recordOffsets.epoch, header.epoch, true)
  view.setUint32(recordOffsets.version, body.version - baseVersion, true)

  out.set(body.written, recordHeaderLength)
  let at = recordHeaderLength + body.length
  view.setUint32(recordOffsets.checksum, checksum(out.subarray(recordOffsets.control, at), seed), true)

  for (const part of body.payload) {
    out.set(part, at)
    at += part.length
  }
  out.fill(0, at, length)
  return length
}

/**
 * Returns the header of the record at offset `at`, or undefined if there is no intact record with this seed. It
 * verifies the header and the control part, but not the payload. `view` must be a view of `file`.
 */
export function decodeRecordHeader(
  file: Uint8Array,
  view: DataView,
  at: number,
  seed: number,
  checksum: Checksum,
): RecordHeader | undefined {
  if (at + recordHeaderLength > file.length || view.getUint32(at, true) !== recordMagic) return undefined

  const control = view.getUint32(at + recordOffsets.control, true)
  const payload = view.getUint32(at + recordOffsets.payload, true)
  if (control > file.length || payload > file.length || at + recordLength(control, payload) > file.length)
    return undefined

  const controlEnd = at + recordHeaderLength + control
  const sum = checksum(file.subarray(at + recordOffsets.control, controlEnd), seed)
  if (sum !== view.getUint32(at + recordOffsets.checksum, true)) return undefined

  return {
    version: baseVersion + view.getUint32(at + recordOffsets.version, true),
    control,
    payload,
    position: getU53(view, at + recordOffsets.position),
    synced: getU53(view, at + recordOffsets.synced),
    epoch: view.getUint32(at + recordOffsets.epoch, true),
  }
}

/**
 * Decoded commands are normally views of the file's bytes, and keep the whole file in memory. That is wasteful for a
 * segment that is nearly empty. So records that end before this offset are copied.
 */
const copyBodiesBeforeOffset = 1024 * 1024

/**
 * Decodes the engine's items in the record at offset `at`. Returns undefined if they are damaged, for example if a
 * command's checksum does not match. Throws `UnknownFormat` for an unsupported version.
 */
export function decodeBody<Durable>(
  file: Uint8Array,
  at: number,
  header: RecordHeader,
  codec: Pick<Codec<unknown, Durable>, 'readRecord'>,
  checksum: Checksum,
): Durable[] | undefined {
  const { version } = header
  if (!isSupported(version)) throw unknownFormat(version)

  const bodyStart = at + recordHeaderLength
  const bodyEnd = bodyStart + header.control + header.payload
  const body = bodyEnd <= copyBodiesBeforeOffset ? file.slice(bodyStart, bodyEnd) : file.subarray(bodyStart, bodyEnd)
  const input = new Reader(body.subarray(0, header.control), body.subarray(header.control), checksum, version)

  try {
    const items: Durable[] = []
    while (input.at < input.end) items.push(codec.readRecord(input))
    input.done()
    return items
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

/** Reads the low 53 bits of eight bytes: 21 bits of the high word (0x20_0000 is 2²¹), and all 32 of the low word. */
function getU53(view: DataView, at: number): number {
  return (view.getUint32(at + 4, true) % 0x20_0000) * 0x1_0000_0000 + view.getUint32(at, true)
}
