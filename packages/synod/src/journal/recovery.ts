import { finish, type Checksum, type Codec, type Steps } from '../core/index.ts'
import {
  aligned,
  decodeBody,
  decodeRecordHeader,
  headAlignment,
  isCutShort,
  isHeadOf,
  checkpointLost,
  readHead,
  recordAlignment,
  recordLength,
  recordFirstByte,
  seedOf,
  type ByteRange,
  type RecordHeader,
  type SegmentFile,
  type SegmentHead,
} from './format.ts'
import { segmentFileName } from './segments.ts'

/** One item of a journal. A `hole` is a synced range that is unreadable. It is corruption, and is never truncated. */
export type Item<Durable> =
  | { readonly type: 'checkpoint'; readonly record: Durable }
  | { readonly type: 'records'; readonly records: readonly Durable[] }
  | { readonly type: 'hole'; readonly from: number; readonly to: number }

/** What a startup has found in the journal's files. */
export interface Scan<Durable> {
  readonly items: readonly Item<Durable>[]
  /** The segments in use, oldest first. */
  readonly segments: readonly SegmentHead[]
  /** Where the next record goes: position, and offset in the last segment. */
  readonly position: number
  readonly offset: number
  /** The greatest epoch seen. An epoch is the number of the startup that wrote a record. */
  readonly epoch: number
  /** Number of torn bytes after `position`. They were never known to be synced, so nothing relied on them. */
  readonly torn: number
  /**
   * The journal was known to be synced up to here. Records between here and `position` may be in the page cache only.
   */
  readonly synced: number
  /**
   * The end of the last range that the disk could not read, or 0. Nothing before it is truncated as a torn tail,
   * because it may have held records.
   */
  readonly lost: number
  /** The ranges that the disk could not read, in any file. */
  readonly unreadable: readonly (ByteRange & { readonly file: string })[]
  /** Size of the last segment's file. */
  readonly fileBytes: number
  /**
   * Set, with the reason, if the journal once went further than its files do. The last item is then a hole, and the
   * next record goes into a new segment.
   */
  readonly lostEnd?: string | undefined
}

/**
 * A live record, an invalid range (`records` is undefined), or a lost mark (`records` is empty). `from` and `to` are
 * positions in the whole journal, and `offset` is in the segment's file.
 *
 * A _mark_ is a record without data, which an idle journal writes to state that everything before it is synced. A
 * record is _live_ if it belongs to the journal, and is not left over from a reused file or a truncated tail.
 */
interface Piece<Durable> extends ByteRange {
  readonly records: readonly Durable[] | undefined
  readonly offset: number
  /** The disk could not read these bytes, so it is unknown whether they were torn. */
  readonly isUnreadable: boolean
}

/**
 * Reads a journal at startup, for `Journal.open`. format.ts describes segments, heads, offsets and positions. The scan
 * first splits each segment into valid and invalid _pieces_, and then decides what each invalid one means.
 *
 * **The tail is everything after the highest position that any record or head reports as synced.** Invalid data in the
 * tail was torn, and is truncated: no message that depended on it was sent. Invalid data before the tail is corruption
 * (Alagappan et al., FAST'18). It is reported as a hole, the later records are still read, and the peers repair it.
 *
 * A range that the disk cannot read is always a hole, because it may have held records, even the last ones. So is
 * the end of a journal whose newest file is truncated or missing, or that does not reach the position `expected`.
 * `expected` is a position that is known to have been synced, or `Infinity` if the files are known to be an older copy.
 */
export function* scanInSteps<Durable>(
  files: readonly SegmentFile[],
  codec: Pick<Codec<unknown, Durable>, 'readRecord'>,
  readCheckpoint: (bytes: Uint8Array, version: number) => Durable | undefined,
  checksum: Checksum,
  expected = 0,
): Steps<Scan<Durable>> {
  const segments: SegmentHead[] = []
  const pieces: Piece<Durable>[] = []
  const state: Scanning = { synced: 0, epoch: 0, files }
  // Where the previous segment ended. It is undefined until the first segment in use is found.
  let position: number | undefined
  let checkpoint: Item<Durable> | undefined
  let fileBytes = 0

  for (const file of files.toSorted((a, b) => a.id - b.id)) {
    const before = segments.at(-1)
    let head = readHead(file.bytes, file.id, checksum)
    if (head === undefined && before !== undefined && position !== undefined) {
      head = reconstructHead(file, before, position, state.epoch, checksum)
    }
    // The segment was never started, or it is entirely lost, which shows as a gap before the next one.
    if (head === undefined) continue

    // A head that had to be reconstructed has no checkpoint, and `checkpointLost` as its index.
    const record = head.index === checkpointLost ? undefined : readCheckpoint(head.checkpoint, head.version)
    if (position === undefined) {
      // The segment was released, and its file has not been used again or removed yet.
      if (head.index === checkpointLost) continue
      if (record !== undefined) checkpoint = { type: 'checkpoint', record }
    } else {
      cutAt(pieces, head.start)
      const gap = { from: position, to: head.start, offset: 0, isUnreadable: false }
      if (head.start > position) pieces.push({ ...gap, records: undefined })
      // After a hole, the checkpoint restores the term and vote that may have been in the hole.
      if (record !== undefined) pieces.push({ ...gap, from: head.start, records: [record] })
    }

    fileBytes = file.bytes.length
    state.synced = Math.max(state.synced, head.start)
    state.epoch = Math.max(state.epoch, head.epoch)
    segments.push(head)
    position = yield* scanSegment(file, head, codec, checksum, pieces, state)
  }

  const end = position ?? 0
  const last = segments.at(-1)
  const lostEnd = last && whyEndIsLost(files, last, end, expected, checksum)

  if (expected !== Infinity) state.synced = Math.max(state.synced, expected)
  // How much is lost is unknown, so pretend that at least one more byte was synced. The next segment then starts after
  // a gap, which shows the loss to later startups.
  if (lostEnd !== undefined) state.synced = aligned(Math.max(state.synced, end) + 1)
  return { ...cutTornTail(checkpoint, pieces, segments, state, end, fileBytes), lostEnd }
}

/** Says why the journal must once have gone further than `end`, or returns undefined if nothing suggests that. */
function whyEndIsLost(
  files: readonly SegmentFile[],
  last: SegmentHead,
  end: number,
  expected: number,
  checksum: Checksum,
): string | undefined {
  if (expected === Infinity) return 'the data directory is an older copy'

  const lastFile = files.find(({ id }) => id === last.id)?.bytes
  const next = files.find(({ id }) => id === last.id + 1)?.bytes
  if (lastFile !== undefined && isCutShort(lastFile, last, last.length + end - last.start, checksum))
    return `${segmentFileName(last.id)} is truncated to ${lastFile.length} bytes`

  // A segment's file is prepared only when the segment before it is started. If a file beyond the next one exists, the
  // next segment was therefore in use.
  if (files.some(({ id }) => id > last.id + 1)) {
    const name = segmentFileName(last.id + 1)
    if (next === undefined) return `${name} is missing`
    if (next.length < 2 * headAlignment) return `${name} is truncated to ${next.length} bytes`
  }

  if (expected <= end) return undefined
  return `at least ${expected - end} bytes are missing after the last record in ${segmentFileName(last.id)}`
}

/** Reads a journal without pauses. */
export function scan<Durable>(
  files: readonly SegmentFile[],
  codec: Pick<Codec<unknown, Durable>, 'readRecord'>,
  readCheckpoint: (bytes: Uint8Array, version: number) => Durable | undefined,
  checksum: Checksum,
): Scan<Durable> {
  return finish(scanInSteps(files, codec, readCheckpoint, checksum))
}

/** The highest synced position and epoch that the heads and records so far have reported. */
interface Scanning {
  synced: number
  epoch: number
  readonly files: readonly SegmentFile[]
}

/**
 * A segment ends where the next one starts. Bytes after that were torn, and then truncated by a startup that had no
 * space left in the segment. They are neither a hole nor live, even if they are readable.
 */
function cutAt<Durable>(pieces: Piece<Durable>[], end: number): void {
  let last = pieces.at(-1)
  while (last !== undefined && last.to > end) {
    pieces.pop()
    const records = isLostMark(last) ? [] : undefined
    if (last.from < end) pieces.push({ ...last, to: end, records })
    last = pieces.at(-1)
  }
}

/**
 * Reconstructs the head of a segment when both copies are invalid, either from damage or from a power loss while the
 * segment was being started.
 *
 * - If the segment holds any record, it was in use, and its synced data is read as usual. Only the checkpoint is lost,
 *   and that follows from the earlier segments. The first record is at `position`, where the previous segment ended,
 *   unless part of that segment is lost too.
 * - If it holds no record, it was never started. The exception is a disk that cannot read the heads, since it may be
 *   hiding records too.
 */
function reconstructHead(
  file: SegmentFile,
  before: SegmentHead,
  position: number,
  epoch: number,
  checksum: Checksum,
): SegmentHead | undefined {
  const { id, bytes } = file
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const seed = seedOf(id, before)
  const header = (at: number): RecordHeader | undefined => decodeRecordHeader(bytes, view, at, seed, checksum)
  const at = nextRecord(bytes, headAlignment, bytes.length, header)
  const first = at === undefined ? undefined : header(at)

  const { version } = first ?? before
  const replacement = { version, id, index: checkpointLost, seed, epoch, checkpoint: new Uint8Array(0) }

  if (at === undefined || first === undefined) {
    if (!mayHideRecords(file)) return undefined
    return { ...replacement, start: position, length: headAlignment }
  }

  // The position that offset 0 would have. The head's length is then the distance from there to the segment's start.
  const origin = first.position - at
  // Records truncated from the previous segment may still be readable after its end. The start is therefore never
  // placed earlier than the bytes before this record allow.
  const lengthMax = Math.min(position - origin, at)
  const length = Math.max(headAlignment, Math.floor(lengthMax / headAlignment) * headAlignment)
  return { ...replacement, start: origin + length, length }
}

/**
 * Whether a file without a valid head or record may still have been in use, judging by the blocks that are unreadable.
 */
function mayHideRecords({ id, bytes, unreadable }: SegmentFile): boolean {
  const [first, second] = unreadable
  if (first === undefined) return false

  // If the head's block is unreadable, records can only be hidden in a further block.
  if (first.from === 0) return first.to > headAlignment || second !== undefined
  return isHeadOf(bytes, id)
}

/**
 * Adds the segment's pieces to `pieces`. Returns the position after the last record, or after the last range that
 * should have held one.
 */
function* scanSegment<Durable>(
  { bytes: file, unreadable }: SegmentFile,
  head: SegmentHead,
  codec: Pick<Codec<unknown, Durable>, 'readRecord'>,
  checksum: Checksum,
  pieces: Piece<Durable>[],
  state: Scanning,
): Steps<number> {
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength)

  // The file ends with a copy of the head, where no records can be.
  const end = file.length - head.length
  const positionOf = (offset: number): number => head.start + offset - head.length

  let epoch = head.epoch
  const liveHeader = (at: number): RecordHeader | undefined => {
    const header = decodeRecordHeader(file, view, at, head.seed, checksum)
    // A record of an earlier epoch here was truncated as torn by an earlier startup, and has been superseded.
    return header?.position === positionOf(at) && header.epoch >= epoch ? header : undefined
  }

  let at = head.length
  while (at < end) {
    yield
    let header = liveHeader(at)
    if (header === undefined) {
      // Skip to the next live record, and note the range in between.
      const next = nextRecord(file, at + recordAlignment, end, liveHeader)
      if (next === undefined) break
      header = liveHeader(next)
      const from = positionOf(at)
      const to = positionOf(next)
      const isUnreadable = overlapsAny(unreadable, at, next)
      const isMark = header !== undefined && !isUnreadable && isMarkAlone(from, header, epoch)
      pieces.push({ from, to, records: isMark ? [] : undefined, offset: at, isUnreadable })
      at = next
    }
    if (header === undefined) break

    epoch = header.epoch
    state.epoch = Math.max(state.epoch, epoch)
    state.synced = Math.max(state.synced, header.synced)
    const length = recordLength(header.control, header.payload)
    const records = decodeBody(file, at, header, codec, checksum)
    const isUnreadable = records === undefined && overlapsAny(unreadable, at, at + length)
    pieces.push({ from: header.position, to: header.position + length, records, offset: at, isUnreadable })
    at += length
  }

  // Unreadable blocks after the last record may hide further records.
  const hidden = unreadable.findLast((range) => range.from < end && range.to > at)
  if (hidden !== undefined) {
    const from = positionOf(at)
    const offset = at
    at = aligned(Math.min(hidden.to, end))
    pieces.push({ from, to: positionOf(at), records: undefined, offset, isUnreadable: true })
  }
  return positionOf(at)
}

function overlapsAny(ranges: readonly ByteRange[], from: number, to: number): boolean {
  return ranges.some((range) => range.from < to && range.to > from)
}

/**
 * Whether the range before a record can only have held a mark. A flush is written only once all earlier flushes are
 * known to be synced, so anything that it does not report as synced is at most a mark, which holds no data. Either the
 * mark was torn and the flush was not, or the mark was lost later. This does not hold for the first record of an epoch,
 * which knows less about the earlier ones.
 */
function isMarkAlone(from: number, next: RecordHeader, epoch: number): boolean {
  return next.synced <= from && next.epoch === epoch
}

function isLostMark({ records }: Pick<Piece<unknown>, 'records'>): boolean {
  return records?.length === 0
}

/** The offset of the first live record in [from, end). */
function nextRecord(
  file: Uint8Array,
  from: number,
  end: number,
  liveHeader: (at: number) => RecordHeader | undefined,
): number | undefined {
  // Most of a file may be empty: `liveHeader` is called only at bytes that begin as a record does.
  for (let at = aligned(from); at < end; at += recordAlignment) {
    if (file[at] === recordFirstByte && liveHeader(at) !== undefined) return at
  }
  return undefined
}

/**
 * Decides which invalid pieces are holes and which are the torn tail, now that the greatest synced position is known.
 */
function cutTornTail<Durable>(
  checkpoint: Item<Durable> | undefined,
  pieces: readonly Piece<Durable>[],
  segments: readonly SegmentHead[],
  state: Scanning,
  end: number,
  fileBytes: number,
): Scan<Durable> {
  const items: Item<Durable>[] = checkpoint === undefined ? [] : [checkpoint]
  const lost = pieces.findLast(({ isUnreadable }) => isUnreadable)?.to ?? 0
  const known = Math.max(state.synced, lost)

  let cut = end
  for (const [i, piece] of pieces.entries()) {
    if (piece.records !== undefined) {
      if (!isLostMark(piece)) items.push({ type: 'records', records: piece.records })
    } else if (piece.from >= known) {
      // Also truncate a mark that was torn with the tail. The record that startup writes reports a lower synced
      // position than the mark did, so the next startup could not tell the torn mark from a hole.
      const before = pieces[i - 1]
      cut = before !== undefined && isLostMark(before) ? before.from : piece.from
      break
    } else {
      items.push({ type: 'hole', from: piece.from, to: piece.to })
    }
  }

  // The journal was synced up to there, but nothing readable is left: the end itself is the hole.
  if (cut < known) {
    items.push({ type: 'hole', from: cut, to: known })
    cut = known
  }

  const last = segments.at(-1)
  return {
    items,
    segments,
    position: cut,
    offset: last === undefined ? 0 : last.length + cut - last.start,
    epoch: state.epoch,
    torn: Math.max(0, (pieces.at(-1)?.to ?? cut) - cut),
    synced: state.synced,
    lost,
    unreadable: state.files.flatMap(({ id, unreadable }) =>
      unreadable.map((part) => ({ file: segmentFileName(id), ...part })),
    ),
    fileBytes,
  }
}
