/**
 * Writes and reads the file of a snapshot. The state machine's data is stored as a series of pieces, each with a
 * checksum, so that neither the writer nor the reader has to hold all of it in memory. All numbers are little-endian.
 *
 * | part | bytes | contents |
 * |---|---|---|
 * | head | 8 | the text "SYNODSNP" |
 * | | 4 | format version |
 * | | 4 | CRC-32 of the fields |
 * | | 4 | length of the fields |
 * | | varies | the fields: the snapshot's index, term and membership |
 * | each piece | 4 | length of the data, never 0 |
 * | | 4 | CRC-32 of the data, continued from the previous checksum in the file |
 * | | varies | the data |
 * | end | 4 | 0, in place of a length |
 * | | 4 | the previous checksum again |
 *
 * Error messages use other words: "header" for the head, and "chunk" for a piece.
 */
import {
  DiskError,
  Malformed,
  Reader,
  readSnapshotId,
  Writer,
  writeSnapshotId,
  type Checksum,
  type Disk,
  type SnapshotId,
} from '../../core/index.ts'

export const snapshotVersion = 2
const magic = 'SYNODSNP'
const versionOffset = 8
const checksumOffset = 12
const fieldsLengthOffset = 16
/** The length of the head without its fields. */
const headLength = 20
const fieldsLengthMax = 1024 * 1024
/** The length and the checksum that precede each piece. */
const pieceHeadLength = 8
const readBlockBytes = 1024 * 1024
/** Maximum length of a piece, so that a corrupt length cannot make a reader buffer the rest of the file. */
const pieceLengthMax = 16 * 1024 * 1024

/** Writes a snapshot's file. Call `head`, then `piece` any number of times, and then `end`. */
export class SnapshotWriter {
  readonly disk: Pick<Disk, 'write'>
  readonly name: string
  readonly checksum: Checksum
  /** The size of the file so far. */
  length = 0
  /** The checksum of everything so far, which the next piece continues. */
  private crc = 0
  /**
   * Encodes the next part of the file. Its buffer is reused for all pieces, because a new buffer for each would trigger
   * frequent full garbage collections.
   */
  private readonly out = new Writer()

  constructor(disk: Pick<Disk, 'write'>, name: string, checksum: Checksum) {
    this.disk = disk
    this.name = name
    this.checksum = checksum
  }

  head(snapshot: SnapshotId): DiskError | undefined {
    // The fixed part of the head depends on the fields that follow it. So `reset` leaves room for it, and it is filled
    // in afterward.
    const { out } = this
    out.reset(headLength)
    writeSnapshotId(snapshot, out)

    const { control: buffer, view, length } = out
    this.crc = this.checksum(buffer.subarray(headLength, length))
    for (let i = 0; i < magic.length; i++) buffer[i] = magic.charCodeAt(i)
    view.setUint32(versionOffset, snapshotVersion, true)
    view.setUint32(checksumOffset, this.crc, true)
    view.setUint32(fieldsLengthOffset, length - headLength, true)
    return this.append()
  }

  piece(bytes: Uint8Array): DiskError | undefined {
    if (bytes.length === 0) return undefined

    this.crc = this.checksum(bytes, this.crc)
    const { out } = this
    out.reset()
    out.u32(bytes.length)
    out.u32(this.crc)
    out.raw(bytes)
    return this.append()
  }

  end(): DiskError | undefined {
    const { out } = this
    out.reset()
    out.u32(0)
    out.u32(this.crc)
    return this.append()
  }

  /** Appends the contents of `out` to the file. */
  private append(): DiskError | undefined {
    const { control: buffer, length } = this.out
    const error = this.disk.write(this.name, this.length, buffer.subarray(0, length))
    this.length += length
    return error
  }
}

/** Accepts a file in blocks of any size, verifies each piece and passes it on. Throws `Malformed`. */
class Parser {
  private readonly checksum: Checksum
  private readonly onPiece: (bytes: Uint8Array) => void
  /** The beginning of the head or of a piece, whose end has not arrived yet. */
  private unparsed: Uint8Array = new Uint8Array(0)
  /** The last checksum that was verified, which the next piece continues. */
  private crc = 0
  /** Whether the end marker has been read. */
  private ended = false
  /** The fields of the file's head, or undefined until the head has been read. */
  snapshot: SnapshotId | undefined

  constructor(checksum: Checksum, onPiece: (bytes: Uint8Array) => void) {
    this.checksum = checksum
    this.onPiece = onPiece
  }

  /** Takes the next block of the file. Only a piece that spans two blocks is copied. */
  push(bytes: Uint8Array): void {
    const { unparsed } = this
    if (unparsed.length === 0) {
      this.parse(bytes)
      return
    }

    // The previous block ended in the middle of the head or of a piece, which must now be joined with its rest:
    //
    //     | unparsed | missing | remainder of `bytes` |
    //     |  copied to joined  | parsed in place      |
    //
    // A piece's length, which is the first field in `unparsed`, says how much is missing. If the block ended in the
    // file's head, or before the piece's length and checksum were complete, all of `bytes` is copied.
    const isLengthKnown = this.snapshot !== undefined && unparsed.length >= pieceHeadLength
    const missing = isLengthKnown
      ? pieceHeadLength + viewOf(unparsed).getUint32(0, true) - unparsed.length
      : bytes.length
    const joined = new Uint8Array(unparsed.length + Math.min(missing, bytes.length))
    joined.set(unparsed)
    joined.set(bytes.subarray(0, missing), unparsed.length)
    this.parse(joined)

    if (missing < bytes.length) this.parse(bytes.subarray(missing))
  }

  /** Passes on all complete pieces, and leaves the remaining bytes in `unparsed`. */
  private parse(bytes: Uint8Array): void {
    let at = 0
    const view = viewOf(bytes)
    if (this.snapshot === undefined) at = this.readHead(bytes, view)

    while (this.snapshot !== undefined && bytes.length - at >= pieceHeadLength) {
      if (this.ended) throw new Malformed('bytes after the end')
      const length = view.getUint32(at, true)
      const crc = view.getUint32(at + 4, true)
      if (length > pieceLengthMax) throw new Malformed(`a chunk of ${length} bytes exceeds the limit`)

      const start = at + pieceHeadLength
      const isComplete = bytes.length - start >= length
      if (!isComplete) break

      // A length of 0 marks the end, which repeats the last checksum.
      const piece = bytes.subarray(start, start + length)
      const expected = length === 0 ? this.crc : this.checksum(piece, this.crc)
      if (expected !== crc) throw new Malformed('checksum mismatch in a chunk')

      this.crc = crc
      at = start + length
      if (length === 0) this.ended = true
      else this.onPiece(piece)
    }
    this.unparsed = bytes.subarray(at)
  }

  finish(): void {
    if (!this.ended || this.unparsed.length > 0) throw new Malformed('the file is truncated')
  }

  /** Returns the head's length, or 0 while the head is incomplete. */
  private readHead(bytes: Uint8Array, view: DataView): number {
    if (bytes.length < headLength) return 0

    for (let i = 0; i < magic.length; i++)
      if (bytes[i] !== magic.charCodeAt(i)) throw new Malformed(`it does not begin with ${magic}`)
    const version = view.getUint32(versionOffset, true)
    if (version !== snapshotVersion)
      throw new Malformed(`it has format version ${version}, but this release supports version ${snapshotVersion}`)

    const length = view.getUint32(fieldsLengthOffset, true)
    if (length > fieldsLengthMax) throw new Malformed(`a header of ${length} bytes exceeds the limit`)
    if (bytes.length < headLength + length) return 0

    const fields = bytes.subarray(headLength, headLength + length)
    this.crc = this.checksum(fields)
    if (this.crc !== view.getUint32(checksumOffset, true)) throw new Malformed('checksum mismatch in the header')

    const input = new Reader(fields)
    this.snapshot = readSnapshotId(input)
    input.done()
    return headLength + length
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/** Reads and verifies a whole file, piece by piece. `done` receives `Malformed` if the file is damaged. */
export function readSnapshot(
  disk: Disk,
  name: string,
  checksum: Checksum,
  onPiece: (bytes: Uint8Array) => void,
  done: (outcome: SnapshotId | Malformed | DiskError) => void,
): void {
  const parser = new Parser(checksum, onPiece)
  const readFrom = (offset: number): void => {
    disk.read(name, offset, readBlockBytes, (bytes) => {
      if (bytes instanceof DiskError) return done(bytes)
      try {
        // An empty read is the end of the file.
        if (bytes.length > 0) parser.push(bytes)
        else parser.finish()
      } catch (error) {
        if (error instanceof Malformed) return done(error)
        throw error
      }

      if (bytes.length > 0) readFrom(offset + bytes.length)
      else done(parser.snapshot ?? new Malformed('it has no header'))
    })
  }
  readFrom(0)
}
