/**
 * Finds the differences between two versions of a page. Most of them are bytes that SQLite has only moved: the pointers
 * behind a cell that it has inserted, or all cells when it has closed the gaps between them.
 *
 * @module
 */
import { pageBytes } from '../file/page.ts'

/** Receives the differences in ascending order. Each covers the bytes from `start` to `end` of the new version. */
export interface DifferenceSink {
  literal(image: Uint8Array, start: number, end: number): void
  /** The old version has the same bytes from `source` on. */
  moved(start: number, end: number, source: number): void
}

/** A range ends at this many equal bytes. A shorter gap costs less to repeat than a new range does. */
const gapBytes = 8
const movedBytesMin = 12
/** Inserting or deleting a cell moves the later cell pointers by this many bytes, in one direction or the other. */
const pointerShifts = [2, -2]
/** Only a longer range is worth an index of the old version. That has every `indexStride`th position. */
const searchedBytesMin = 96
const indexStride = 16
const hashBits = 10

// Both versions are copied to constant arrays, which V8 reads several times faster than those that it is passed.
const oldImage = new Uint8Array(pageBytes)
const newImage = new Uint8Array(pageBytes)
const oldView = new DataView(oldImage.buffer)
const newView = new DataView(newImage.buffer)

/** For each hash of 8 bytes, a position in the old version at which they may be. */
const positions = new Uint16Array(2 ** hashBits)
let isIndexed = false

export function findDifferences(before: Uint8Array, after: Uint8Array, sink: DifferenceSink): void {
  oldImage.set(before)
  newImage.set(after)
  isIndexed = false

  for (let start = endOfMatch(0, 0); start < pageBytes;) {
    const end = addFrom(start, sink)
    start = endOfMatch(end, end)
  }
}

/** Finds the differences from a page of zeros, in which nothing can have moved. */
export function findContent(after: Uint8Array, sink: DifferenceSink): void {
  oldImage.fill(0)
  newImage.set(after)

  for (let start = endOfMatch(0, 0); start < pageBytes;) {
    const end = addLiteral(start, endOfRange(start, pageBytes), sink)
    start = endOfMatch(end, end)
  }
}

/** Reports the difference at `start`, up to the end of its range or of the first moved bytes. Returns that end. */
function addFrom(start: number, sink: DifferenceSink): number {
  const nearEnd = endOfRange(start, Math.min(start + searchedBytesMin, pageBytes))

  const isLong = nearEnd - start >= searchedBytesMin - gapBytes
  if (isLong) return addShifted(start, start + 2 * movedBytesMin, sink) ?? addSearched(start, sink)
  return addShifted(start, nearEnd, sink) ?? addLiteral(start, nearEnd, sink)
}

/** Looks for shifted pointers directly before `end`. Returns undefined if there are none. */
function addShifted(start: number, end: number, sink: DifferenceSink): number | undefined {
  const at = end - movedBytesMin
  if (at < start) return undefined

  for (const shift of pointerShifts) {
    const source = at - shift
    if (source >= 0 && endOfMatch(at, source) >= end) return addMoved(start, at, source, sink)
  }
  return undefined
}

/** Looks for the first bytes from `start` on that the old version has anywhere. */
function addSearched(start: number, sink: DifferenceSink): number {
  if (!isIndexed) indexOldImage()

  for (let at = start; at + movedBytesMin <= pageBytes; at++) {
    const word = newView.getInt32(at, true)
    const nextWord = newView.getInt32(at + 4, true)

    const isInPlace = word === oldView.getInt32(at, true) && nextWord === oldView.getInt32(at + 4, true)
    if (isInPlace) return addLiteral(start, at, sink)

    const source = positions[hashOf(word, nextWord)] as number
    const isMoved = word === oldView.getInt32(source, true) && endOfMatch(at, source) >= at + movedBytesMin
    if (isMoved) return addMoved(start, at, source, sink)
  }
  return addLiteral(start, pageBytes, sink)
}

function indexOldImage(): void {
  isIndexed = true

  // A part must have the same bytes each time that it is encoded, so nothing of an earlier page may stay.
  positions.fill(0)
  for (let at = 0; at + 8 <= pageBytes; at += indexStride)
    positions[hashOf(oldView.getInt32(at, true), oldView.getInt32(at + 4, true))] = at
}

function hashOf(first: number, second: number): number {
  return (Math.imul(first, 0x1e37_79b1) + Math.imul(second, 0x05eb_ca6b)) >>> (32 - hashBits)
}

function addLiteral(start: number, end: number, sink: DifferenceSink): number {
  sink.literal(newImage, start, end)
  return end
}

/** The bytes at `at` have come from `source`. This reports them, and those from `start` on that have not moved along. */
function addMoved(start: number, at: number, source: number, sink: DifferenceSink): number {
  const end = endOfMatch(at, source)

  let earlier = 0
  const earlierMax = Math.min(at - start, source)
  while (earlier < earlierMax && newImage[at - earlier - 1] === oldImage[source - earlier - 1]) earlier++

  if (at - earlier > start) addLiteral(start, at - earlier, sink)
  sink.moved(at - earlier, end, source - earlier)
  return end
}

/** Returns up to where the new version from `start` on equals the old one from `source` on. */
function endOfMatch(start: number, source: number): number {
  const shift = source - start
  const limit = Math.min(pageBytes, pageBytes - shift)

  let at = start
  while (at + 8 <= limit && newView.getBigInt64(at, true) === oldView.getBigInt64(at + shift, true)) at += 8
  while (at < limit && newImage[at] === oldImage[at + shift]) at++
  return at
}

/** Returns where the differences that begin at `start` are followed by a gap, or by `limit`. */
function endOfRange(start: number, limit: number): number {
  let end = start + 1

  for (;;) {
    // The search goes backward, so that it usually needs to look at only one byte of several.
    let at = Math.min(end + gapBytes, limit) - 1
    while (at >= end && newImage[at] === oldImage[at]) at--
    if (at < end) return end

    end = at + 1
  }
}
