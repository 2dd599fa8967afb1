/**
 * Appends one commit to a WAL, in the format of https://sqlite.org/fileformat2.html#walformat. The WAL has a header of
 * 32 bytes, and then _frames_. Each of those has a header of 24 bytes, and one page.
 *
 * @module
 */
import { randomFillSync } from 'node:crypto'
import { assert } from '../../../core/index.ts'
import { readAt, writeAt } from './io.ts'
import { pageBytes } from './page.ts'
import { addToChecksum, field, framesIn, isBigEndian, type IndexHeader, type WalEnd } from './wal-index.ts'

const walHeaderBytes = 32
export const frameHeaderBytes = 24
export const frameBytes: number = frameHeaderBytes + pageBytes
const framesPerWrite = 64

/** The lowest bit says in which byte order the checksums read their words. */
const magic = isBigEndian ? 0x377f_0683 : 0x377f_0682
const formatVersion = 3_007_000

/** Returns where a frame begins in the WAL. Frames are numbered from 1. */
export function frameOffsetInWal(frame: number): number {
  return walHeaderBytes + (frame - 1) * frameBytes
}

/** Changes a frame's salt, or changes it back. SQLite's recovery ends before a frame with another salt, but reads ignore it. */
export function invertSalt(file: number, frame: number): void {
  const position = frameOffsetInWal(frame) + 8
  const salt = readAt(file, new Uint8Array(8), position)

  writeAt(
    file,
    salt.map((byte) => ~byte),
    position,
  )
}

/** Nobody sees the frames before the WAL index has them. The caller holds SQLite's write lock from `begin` to `end`. */
export class FrameWriter {
  /** The page of each frame since `begin`. */
  pages: number[] = []
  /** The WAL's descriptor. */
  file: number
  /** The number of frames in the file, without those in the buffer. */
  frames = 0
  /** Whether a new WAL gets a wrong checksum in its header. Only SQLite's recovery reads that, and then finds no frames. */
  private readonly hidesWal: boolean
  private readonly buffer = new Uint8Array(framesPerWrite * frameBytes)
  private readonly words = new Int32Array(this.buffer.buffer)
  private readonly view = new DataView(this.buffer.buffer)
  private buffered = 0
  /** A frame's checksum continues from that of the frame before it. */
  private frameSum = new Int32Array(2)
  /** Tells the current frames from those that an earlier use of the file has left. */
  private salt = new Int32Array(2)

  constructor(file: number, hidesWal: boolean) {
    this.file = file
    this.hidesWal = hidesWal
  }

  begin(header: IndexHeader): void {
    this.pages = []
    this.buffered = 0
    this.frames = framesIn(header)
    this.frameSum = header.slice(field.frameSum, field.frameSum + 2)
    this.salt = header.slice(field.salt, field.salt + 2)

    if (this.frames === 0) this.writeWalHeader()
  }

  private writeWalHeader(): void {
    const { view, words } = this
    const checkpointCount = 0
    for (const [at, value] of [magic, formatVersion, pageBytes, checkpointCount].entries())
      view.setUint32(4 * at, value)
    words.set(randomFillSync(this.salt), 4)

    addToChecksum(this.frameSum.fill(0), words, 0, 6)
    this.putChecksum(24)
    if (this.hidesWal) view.setInt32(24, ~view.getInt32(24))

    writeAt(this.file, this.buffer.subarray(0, walHeaderBytes), 0)
  }

  /** Returns the number of the new frame. */
  add(page: number, image: Uint8Array): number {
    // The buffer is written only now, because the last frame is different.
    if (this.buffered === framesPerWrite) this.writeBuffer(0)

    const start = this.buffered * frameBytes
    this.view.setUint32(start, page)
    this.buffer.set(image, start + frameHeaderBytes)

    this.buffered++
    this.pages.push(page)
    return this.frames + this.buffered
  }

  /** `pageCount` is the size of the database after the commit. */
  end(pageCount: number): WalEnd {
    assert(this.buffered > 0, 'a commit has a frame')
    this.writeBuffer(pageCount)

    const { frames, frameSum, salt } = this
    return { frames, pageCount, frameSum, salt }
  }

  /** A `pageCount` other than 0 marks the last frame as the end of a commit. */
  private writeBuffer(pageCount: number): void {
    const { words, frameSum, buffered } = this

    for (let at = 0; at < buffered; at++) {
      const start = at * frameBytes
      const firstWord = start / 4
      this.view.setUint32(start + 4, at === buffered - 1 ? pageCount : 0)
      words.set(this.salt, firstWord + 2)

      // The checksum covers the first two words of the frame's header, and the page.
      addToChecksum(frameSum, words, firstWord, firstWord + 2)
      addToChecksum(frameSum, words, firstWord + frameHeaderBytes / 4, firstWord + frameBytes / 4)
      this.putChecksum(start + 16)
    }

    writeAt(this.file, this.buffer.subarray(0, buffered * frameBytes), frameOffsetInWal(this.frames + 1))
    this.frames += buffered
    this.buffered = 0
  }

  private putChecksum(offset: number): void {
    this.view.setInt32(offset, this.frameSum[0] as number)
    this.view.setInt32(offset + 4, this.frameSum[1] as number)
  }
}
