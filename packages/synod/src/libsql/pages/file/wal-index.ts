/**
 * Reads and writes the _WAL index_, the `-shm` file through which SQLite's connections find the committed frames of the
 * WAL. SQLite documents the format in https://sqlite.org/walformat.html, but does not support writing it. This is the
 * only module that does. The caller must hold SQLite's write lock for that, and probe.ts must have succeeded.
 *
 * All numbers are in the machine's byte order. The file consists of blocks of 32 KiB, each for 4,096 frames:
 *
 *     4,096 page numbers (u32), one for each frame | 8,192 hash slots (u16), each 0 or a frame's place in the block
 *
 * In the first block, 136 bytes take the place of the first 34 page numbers: two copies of the header, and then the
 * state of checkpoints and readers. Of that state, this module writes only the last word, which SQLite does not use.
 *
 * @module
 */
import { fstatSync } from 'node:fs'
import { readAt, writeAt } from './io.ts'
import { pageBytes } from './page.ts'

/** The 48 bytes of the index's header, which describe one commit. Nobody modifies one. */
export type IndexHeader = Int32Array

/** The header's fields, counted in 32-bit words. Both checksums and the salt have two words. */
export const field = { changes: 2, format: 3, frames: 4, pageCount: 5, frameSum: 6, salt: 8, headerSum: 10 } as const

const headerBytes = 48
const blockBytes = 32_768
const framesPerBlock = 4096
const slotsPerBlock = 8192
/** How many page numbers the first block lacks. */
const reservedWords = 34
const hashFactor = 383
/** SQLite maps the index in whole pages of memory, of up to this size. A reader ignores the blocks of an incomplete one. */
const mappedBytes = 65_536

/** The words after the headers: how many frames checkpoints have copied, how many they have begun to copy, and a spare. */
const stateWord = { copied: 24, attempted: 32, mark: 33 } as const
/** Synod puts this into the spare word. A program that believes itself to be the first user of the index erases it. */
const mark = 0x5359_4e44

/** What another program has done to the index. */
export type IndexChange = 'none' | 'checkpoint' | 'reset'

export const isBigEndian: boolean = new Uint8Array(Uint16Array.of(1).buffer)[0] === 0

/** Returns the number of committed frames in the WAL. */
export function framesIn(header: IndexHeader): number {
  return header[field.frames] as number
}

/** Whether two headers describe the same frames, or none. */
export function showSameCommit(a: IndexHeader, b: IndexHeader): boolean {
  if (framesIn(a) === 0) return framesIn(b) === 0
  return a.subarray(field.frames, field.headerSum).every((word, at) => word === b[field.frames + at])
}

/** Whether `after` shows the commit of `before`, or a later one in the same WAL. */
export function continuesFrom(before: IndexHeader, after: IndexHeader): boolean {
  if (framesIn(before) === 0) return true
  if (framesIn(after) <= framesIn(before)) return showSameCommit(before, after)

  return after[field.salt] === before[field.salt]
}

/** Adds a range of words to the two words of `sum`. The WAL and its index use the same checksum. */
export function addToChecksum(sum: Int32Array, words: Int32Array, start: number, end: number): void {
  let first = sum[0] as number
  let second = sum[1] as number

  for (let at = start; at < end; at += 2) {
    first = (first + (words[at] as number) + second) | 0
    second = (second + (words[at + 1] as number) + first) | 0
  }
  sum[0] = first
  sum[1] = second
}

/** The end of a commit that Synod has appended to the WAL. */
export interface WalEnd {
  readonly frames: number
  readonly pageCount: number
  readonly frameSum: Int32Array
  readonly salt: Int32Array
}

export class WalIndex {
  private readonly file: number
  private readonly header = new Uint8Array(new ArrayBuffer(headerBytes))
  private readonly headerWords = new Int32Array(this.header.buffer)
  private readonly block = new Uint8Array(blockBytes)
  private readonly pageNumbers = new Uint32Array(this.block.buffer, 0, framesPerBlock)
  private readonly slots = new Uint16Array(this.block.buffer, blockBytes / 2, slotsPerBlock)

  private readonly state = new Uint8Array(new ArrayBuffer(4 * reservedWords))
  private readonly stateWords = new Int32Array(this.state.buffer)
  /** The state as `watchCheckpoints` has found it. Undefined while Synod's own checkpoint may change it. */
  private watched: Int32Array | undefined

  constructor(file: number) {
    this.file = file
  }

  /** Returns the current header. The result is `known` itself if that is still current. */
  readHeader(known?: IndexHeader): IndexHeader {
    readAt(this.file, this.state, 0)
    return this.headerAtLastRead(known)
  }

  /** Like `readHeader`, as of the last call of that or of `changeSince`. */
  headerAtLastRead(known?: IndexHeader): IndexHeader {
    const { stateWords } = this
    const isKnown = known?.every((word, at) => word === stateWords[at]) === true
    return isKnown ? known : stateWords.slice(0, headerBytes / 4)
  }

  /** Lets `changeSince` notice that the index was reset. */
  putMark(): void {
    writeAt(this.file, new Uint8Array(Int32Array.of(mark).buffer), 4 * stateWord.mark)
  }

  /** Lets `hasNewCheckpoint` notice the checkpoints that follow. */
  watchCheckpoints(): void {
    readAt(this.file, this.state, 0)
    this.watched = this.stateWords.slice()
  }

  ignoreCheckpoints(): void {
    this.watched = undefined
  }

  /** `header` is any of the current WAL's. */
  changeSince(header: IndexHeader): IndexChange {
    const { stateWords: words, watched } = this
    readAt(this.file, this.state, 0)

    if (words[stateWord.mark] !== mark) return 'reset'
    if (watched === undefined) return 'none'

    // A checkpoint that empties the WAL gives it another salt.
    if (framesIn(header) > 0 && words[field.salt] !== header[field.salt]) return 'reset'

    return this.hasNewCheckpoint ? 'checkpoint' : 'none'
  }

  /**
   * Whether a checkpoint may have begun since `watchCheckpoints`, as of the last `readHeader` or `changeSince`. A rebuild
   * of the index counts too, because it erases the record of an earlier checkpoint.
   */
  get hasNewCheckpoint(): boolean {
    const { stateWords: words, watched } = this
    if (watched === undefined) return false

    const { copied, attempted } = stateWord
    return words[copied] !== watched[copied] || words[attempted] !== watched[attempted]
  }

  /** How many frames checkpoints have copied into the database file, as of the last `readHeader` or `changeSince`. */
  get copiedFrames(): number {
    return this.stateWords[stateWord.copied] as number
  }

  /** Returns the page of each frame from `first` to `last`. Frames are numbered from 1. */
  pagesIn(first: number, last: number): number[] {
    const pages: number[] = []

    for (let frame = first; frame <= last;) {
      const { blockStart, word } = placeOf(frame)
      const count = Math.min(framesPerBlock - word, last - frame + 1)
      readAt(this.file, this.block.subarray(0, 4 * count), blockStart + 4 * word)

      for (let at = 0; at < count; at++) pages.push(this.pageNumbers[at] as number)
      frame += count
    }
    return pages
  }

  /** Commits the frames that follow those of `previous`, which hold these pages. Returns the new header. */
  commit(previous: IndexHeader, pages: readonly number[], end: WalEnd): IndexHeader {
    this.addFrames(framesIn(previous) + 1, pages)

    const header = previous.slice()
    header[field.changes] = (previous[field.changes] as number) + 1
    header[field.frames] = end.frames
    header[field.pageCount] = end.pageCount
    header.set(end.frameSum, field.frameSum)
    header.set(end.salt, field.salt)

    // The word has a byte each for "initialized" and for the byte order of the WAL's checksums, and then the page size.
    const format = new DataView(header.buffer, 4 * field.format, 4)
    format.setUint8(1, isBigEndian ? 1 : 0)
    format.setUint16(2, pageBytes, !isBigEndian)

    const headerSum = header.subarray(field.headerSum).fill(0)
    addToChecksum(headerSum, header, 0, field.headerSum)

    this.writeHeader(header)
    return header
  }

  /** Adds the frames from `first` on, which hold these pages. Nobody sees them before a header includes them. */
  addFrames(first: number, pages: readonly number[]): void {
    for (let added = 0; added < pages.length;) added += this.addToBlock(first + added, pages, added)
  }

  /** Makes the file long enough for SQLite to map the block of this frame. */
  extendTo(frame: number): void {
    const blockEnd = placeOf(frame).blockStart + blockBytes
    const neededBytes = Math.ceil(blockEnd / mappedBytes) * mappedBytes
    const { size } = fstatSync(this.file)

    // A hole would get its space only when SQLite writes there, which on a full disk ends the process with SIGBUS.
    if (size < neededBytes) writeAt(this.file, new Uint8Array(neededBytes - size), size)
  }

  /** Adds `pages` from the position `from` on, as far as they fit into the block of `frame`. Returns how many did. */
  private addToBlock(frame: number, pages: readonly number[], from: number): number {
    const { block, pageNumbers, slots } = this
    const { blockStart, word: firstWord } = placeOf(frame)
    const reserved = blockStart === 0 ? reservedWords : 0
    if (firstWord === reserved) this.extendTo(frame)

    // A transaction that was rolled back may have left entries for these frames.
    readAt(this.file, block.subarray(4 * reserved), blockStart + 4 * reserved)
    const framesKept = firstWord - reserved
    pageNumbers.fill(0, firstWord)
    for (let slot = 0; slot < slotsPerBlock; slot++) if ((slots[slot] as number) > framesKept) slots[slot] = 0

    const count = Math.min(framesPerBlock - firstWord, pages.length - from)
    for (let at = 0; at < count; at++) {
      const page = pages[from + at] as number
      pageNumbers[firstWord + at] = page

      let slot = Math.imul(page, hashFactor) & (slotsPerBlock - 1)
      while (slots[slot] !== 0) slot = (slot + 1) % slotsPerBlock
      slots[slot] = framesKept + at + 1
    }

    // Readers may be using the block. They ignore the new entries, and the others are written as they were.
    writeAt(this.file, block.subarray(4 * firstWord), blockStart + 4 * firstWord)
    return count
  }

  /** Readers compare the two copies, starting with the first, so the second is written first. */
  writeHeader(header: IndexHeader): void {
    this.headerWords.set(header)
    writeAt(this.file, this.header, headerBytes)
    writeAt(this.file, this.header, 0)
  }
}

/** Returns where a frame's page number is: the offset of its block in the file, and its word in that block. */
function placeOf(frame: number): { blockStart: number; word: number } {
  const position = frame - 1 + reservedWords
  return { blockStart: Math.floor(position / framesPerBlock) * blockBytes, word: position % framesPerBlock }
}
