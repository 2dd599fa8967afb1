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

// Reads a journal at startup, and decides what any invalid data in it means.
//
// A journal consists of files called _segments_ (format.ts). Each has a _head_ with a checkpoint of the engine's state,
// then records, and finally a copy of the head. An _offset_ counts the bytes of one file, and a _position_ counts the
// record bytes of the whole journal. Every head and record says up to which position the journal was synced when it was
// written. An idle journal writes a _mark_, a record without data, only to say that. Heads and records also have an
// _epoch_, which is the number of the startup that wrote them.
//
// A segment's first record is at the position `head.start`, and at the offset `head.length`. So the position `p` is at
// the offset `head.length + p - head.start`.
//
// The _tail_ is everything after the highest position that is reported as synced. That gives invalid data two meanings:
//
// - In the tail, it is a _torn_ write, which a power loss has interrupted. It is truncated. That is safe, because no
//   message that depended on it was sent.
// - Before the tail, it is corruption (Alagappan et al., FAST'18). It is reported as a _hole_, the later records are
//   still read, and the peers repair the loss.
//
// For example, with records of 100 bytes:
//
//     position            0     100       200   300
//     record              A     damaged   C     damaged
//     says synced up to   0     ?         200   ?
//
// C proves that the journal was synced up to 200, so the tail begins there. The damage at 100 is before the tail, and
// becomes a hole. The damage at 300 is in the tail, so the journal is cut off at 300.
//
// A range that the disk cannot read is always a hole, because it may have held records, even the last ones. So is the
// end of a journal whose newest file is cut off or missing.

/** What the journal holds, in order. A _hole_ is a stretch of missing records, and is given by its positions. */
export type Item<Durable> =
  | { readonly type: 'checkpoint'; readonly record: Durable }
  | { readonly type: 'records'; readonly records: readonly Durable[] }
  | { readonly type: 'hole'; readonly from: number; readonly to: number }

/** What a startup has found in the journal's files. */
export interface Scan<Durable> {
  readonly items: readonly Item<Durable>[]
  /** The segments in use, oldest first. */
  readonly segments: readonly SegmentHead[]
  /** The position of the next record. */
  readonly position: number
  /** The offset of the next record, in the last segment's file. */
  readonly offset: number
  /** The greatest epoch seen. */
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
 * A range of positions, as the first pass over the files finds it. `records` says what it holds:
 *
 * - The decoded records, if it is valid.
 * - An empty list, if it is invalid but can only have held a mark. This is a _lost mark_, and no data is missing.
 * - Undefined, if it is invalid and may have held data.
 */
interface Piece<Durable> extends ByteRange {
  readonly records: readonly Durable[] | undefined
  /** The offset of the range in its segment's file. */
  readonly offset: number
  /** The disk could not read these bytes, so it is unknown whether they were torn. */
  readonly isUnreadable: boolean
}

/**
 * Reads a journal in two passes. The first splits the segments into valid and invalid pieces, and finds the highest
 * synced position. The second, `cutTornTail`, decides which invalid pieces are holes.
 *
 * `expected` is a position that is known to have been synced, so a journal that ends before it has a hole at its end.
 * The caller passes `Infinity` if the files are known to be an older copy: the journal then went further than they do,
 * but it is unknown how far.
 *
 * The generator yields before each record, so that the caller can pause a long scan. `Durable` is the type of the
 * engine's records.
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
  const state: ScanState = { synced: 0, epoch: 0, files }
  // The position at which the previous segment ended, or undefined until the first segment in use is found.
  let previousEnd: number | undefined
  let checkpoint: Item<Durable> | undefined
  let fileBytes = 0

  for (const file of files.toSorted((a, b) => a.id - b.id)) {
    const previousHead = segments.at(-1)
    let head = readHead(file.bytes, file.id, checksum)
    if (head === undefined && previousHead !== undefined && previousEnd !== undefined) {
      head = reconstructHead(file, previousHead, previousEnd, state.epoch, checksum)
    }
    // The segment was never started, or it is entirely lost, which shows as a gap before the next one.
    if (head === undefined) continue

    // `record` is the head's checkpoint. A reconstructed head has none, and is marked by the index `checkpointLost`.
    const record = head.index === checkpointLost ? undefined : readCheckpoint(head.checkpoint, head.version)
    if (previousEnd === undefined) {
      // No segment is in use so far, so this one would be the first. But the journal cannot begin without a checkpoint.
      // A file without one is left over from an old segment, and is only waiting to be reused or removed.
      if (head.index === checkpointLost) continue
      if (record !== undefined) checkpoint = { type: 'checkpoint', record }
    } else {
      joinSegment(pieces, previousEnd, head, record)
    }

    fileBytes = file.bytes.length
    state.synced = Math.max(state.synced, head.start)
    state.epoch = Math.max(state.epoch, head.epoch)
    segments.push(head)
    previousEnd = yield* scanSegment(file, head, codec, checksum, pieces, state)
  }

  const end = previousEnd ?? 0
  const last = segments.at(-1)
  const lostEnd = last && whyEndIsLost(files, last, end, expected, checksum)

  if (expected !== Infinity) state.synced = Math.max(state.synced, expected)

  // If the end is lost, nobody knows how much is missing. Pretend that at least one more byte was synced, which makes
  // the end a hole. The next segment then starts after a gap, so later startups see the loss too.
  if (lostEnd !== undefined) state.synced = aligned(Math.max(state.synced, end) + 1)
  return { ...cutTornTail(checkpoint, pieces, segments, state, end, fileBytes), lostEnd }
}

/**
 * Prepares `pieces` for the records of a further segment, which should start where the previous one ended. An overlap
 * is dropped, and a gap becomes an invalid piece.
 */
function joinSegment<Durable>(
  pieces: Piece<Durable>[],
  previousEnd: number,
  head: SegmentHead,
  checkpoint: Durable | undefined,
): void {
  dropPiecesAfter(pieces, head.start)
  const gap = { from: previousEnd, to: head.start, offset: 0, isUnreadable: false }
  if (head.start > previousEnd) pieces.push({ ...gap, records: undefined })

  // The segment's checkpoint becomes a piece of length 0. After a hole, it restores the term and vote that may have
  // been lost.
  if (checkpoint !== undefined) pieces.push({ ...gap, from: head.start, records: [checkpoint] })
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
  const nextFile = files.find(({ id }) => id === last.id + 1)?.bytes
  // The third argument is the position `end` as an offset in the last file.
  if (lastFile !== undefined && isCutShort(lastFile, last, last.length + end - last.start, checksum))
    return `${segmentFileName(last.id)} is truncated to ${lastFile.length} bytes`

  // A segment's file is prepared only when the segment before it is started. For example, if the last readable segment
  // is 7 and there is a file for 9, then segment 8 was in use. Its file must then exist, and have room for two heads.
  if (files.some(({ id }) => id > last.id + 1)) {
    const name = segmentFileName(last.id + 1)
    if (nextFile === undefined) return `${name} is missing`
    if (nextFile.length < 2 * headAlignment) return `${name} is truncated to ${nextFile.length} bytes`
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

/** The highest synced position and epoch that the heads and records so far have reported, and the files being read. */
interface ScanState {
  synced: number
  epoch: number
  readonly files: readonly SegmentFile[]
}

/**
 * Cuts the pieces off at `end`, where the next segment starts. Bytes after that were torn, and a startup discarded them
 * by continuing in a new segment. They are neither a hole nor part of the journal, even if they are readable.
 */
function dropPiecesAfter<Durable>(pieces: Piece<Durable>[], end: number): void {
  let last = pieces.at(-1)
  while (last !== undefined && last.to > end) {
    pieces.pop()
    // If the piece begins before `end`, keep that part. It is incomplete, so it has no valid records.
    const records = isLostMark(last) ? [] : undefined
    if (last.from < end) pieces.push({ ...last, to: end, records })
    last = pieces.at(-1)
  }
}

/**
 * Reconstructs the head of a segment when both copies are invalid, either from damage or from a power loss while the
 * segment was being started. Returns undefined if the segment was never in use.
 *
 * Only the checkpoint cannot be reconstructed, and the earlier segments make up for it. `previousEnd` is the position
 * at which the previous segment ended.
 */
function reconstructHead(
  file: SegmentFile,
  previousHead: SegmentHead,
  previousEnd: number,
  epoch: number,
  checksum: Checksum,
): SegmentHead | undefined {
  const { id, bytes } = file
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  // Look for the first valid record. Each segment starts its checksums from a seed of its own, which is normally read
  // from its head, but can also be computed from the previous head.
  const seed = seedOf(id, previousHead)
  const headerAt = (offset: number): RecordHeader | undefined => decodeRecordHeader(bytes, view, offset, seed, checksum)
  // A head takes a multiple of `headAlignment` (4,096) bytes, so no record begins before that offset.
  const at = nextRecord(bytes, headAlignment, bytes.length, headerAt)
  const first = at === undefined ? undefined : headerAt(at)

  const { version } = first ?? previousHead
  const replacement = { version, id, index: checkpointLost, seed, epoch, checkpoint: new Uint8Array(0) }

  if (at === undefined || first === undefined) {
    // Without any record, the segment was never started, unless unreadable blocks hide its records.
    if (!mayHideRecords(file)) return undefined
    return { ...replacement, start: previousEnd, length: headAlignment }
  }

  // Two fields remain: the offset (`length`) and the position (`start`) at which the segment's records begin. Within
  // one file, positions and offsets differ by a constant, `origin`. For example:
  //
  //                          position                offset
  //     the record found     50,000                  9,000               so `origin` is 41,000
  //     the first record     45,096 (previousEnd)    45,096 - 41,000     so `length` is 4,096
  const origin = first.position - at

  // `previousEnd` is only an upper limit for `start`, because discarded records may still be readable after the
  // previous segment's real end. The head must also end no later than the record that was found. Take the greatest
  // length within both limits that a head can have, which is a positive multiple of `headAlignment`.
  const lengthMax = Math.min(previousEnd - origin, at)
  const length = Math.max(headAlignment, Math.floor(lengthMax / headAlignment) * headAlignment)
  return { ...replacement, start: origin + length, length }
}

/**
 * Whether a file without a valid head or record may still have been in use, judging by the blocks that are unreadable.
 */
function mayHideRecords({ id, bytes, unreadable }: SegmentFile): boolean {
  const [firstRange, secondRange] = unreadable
  if (firstRange === undefined) return false

  // The head takes at least the first `headAlignment` bytes. If nothing else is unreadable, no record can be hidden.
  const isStartUnreadable = firstRange.from === 0
  if (isStartUnreadable) return firstRange.to > headAlignment || secondRange !== undefined

  // The start of the file is readable. If the segment was ever started, those bytes at least begin like its head.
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
  state: ScanState,
): Steps<number> {
  const view = new DataView(file.buffer, file.byteOffset, file.byteLength)

  // The file ends with a copy of the head, where no records can be.
  const end = file.length - head.length
  const positionOf = (offset: number): number => head.start + offset - head.length

  // A record is _live_ if it belongs to the journal. It must have the position that its offset implies, and its epoch
  // must not be older than the previous record's. An older one was discarded as torn by an earlier startup.
  let epoch = head.epoch
  const liveHeader = (at: number): RecordHeader | undefined => {
    const header = decodeRecordHeader(file, view, at, head.seed, checksum)
    return header?.position === positionOf(at) && header.epoch >= epoch ? header : undefined
  }

  let at = head.length
  while (at < end) {
    yield
    let header = liveHeader(at)
    if (header === undefined) {
      // Skip to the next live record, and add the range in between as an invalid piece. If there is none, the segment
      // ends.
      const next = nextRecord(file, at + recordAlignment, end, liveHeader)
      if (next === undefined) break
      header = liveHeader(next)
      const from = positionOf(at)
      const to = positionOf(next)
      const isUnreadable = overlapsAny(unreadable, at, next)
      const isMark = header !== undefined && !isUnreadable && heldOnlyMark(from, header, epoch)
      pieces.push({ from, to, records: isMark ? [] : undefined, offset: at, isUnreadable })
      at = next
    }
    // Only for the type checker: `nextRecord` has found a live header at this offset.
    if (header === undefined) break

    epoch = header.epoch
    state.epoch = Math.max(state.epoch, epoch)
    state.synced = Math.max(state.synced, header.synced)
    // `control` and `payload` are the sizes of the record's two parts: its encoded fields, and the clients' commands.
    const length = recordLength(header.control, header.payload)
    // The header is valid, but the commands may still be damaged. `records` is then undefined.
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
 * Whether the invalid range from position `from` up to the record `next` can only have held a mark.
 *
 * The journal writes new records only when all earlier data is synced, but it does not wait for the sync of a mark.
 * Suppose that the range begins at 200. Had it held data, `next` would report a synced position beyond 200. So if
 * `next` says "synced up to 200", the range held only a mark.
 *
 * That reasoning needs `next` to have the same `epoch` as the record before the range. The first record after a startup
 * has a new epoch, and may report less as synced than really was.
 */
function heldOnlyMark(from: number, next: RecordHeader, epoch: number): boolean {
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
 * The second pass. Turns the pieces into items, up to the first invalid piece in the tail, where the journal is cut
 * off. Invalid pieces before the tail become holes. `end` is the position at which the first pass ended.
 */
function cutTornTail<Durable>(
  checkpoint: Item<Durable> | undefined,
  pieces: readonly Piece<Durable>[],
  segments: readonly SegmentHead[],
  state: ScanState,
  end: number,
  fileBytes: number,
): Scan<Durable> {
  const items: Item<Durable>[] = checkpoint === undefined ? [] : [checkpoint]
  // An unreadable range is never taken for a torn write, so the tail begins after the last one.
  const lost = pieces.findLast(({ isUnreadable }) => isUnreadable)?.to ?? 0
  const tailStart = Math.max(state.synced, lost)

  let cut = end
  for (const [i, piece] of pieces.entries()) {
    if (piece.records !== undefined) {
      if (!isLostMark(piece)) items.push({ type: 'records', records: piece.records })
    } else if (piece.from >= tailStart) {
      // The piece is torn, so the journal is cut off here. If a lost mark precedes the piece, cut that off too.
      // Otherwise this startup's first record would directly follow the lost mark. That record has a new epoch, so at a
      // later startup, `heldOnlyMark` would not recognize the mark, and would report a hole.
      const before = pieces[i - 1]
      cut = before !== undefined && isLostMark(before) ? before.from : piece.from
      break
    } else {
      items.push({ type: 'hole', from: piece.from, to: piece.to })
    }
  }

  // The readable data ends before the tail begins, so the rest of the synced range is a hole.
  if (cut < tailStart) {
    items.push({ type: 'hole', from: cut, to: tailStart })
    cut = tailStart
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
