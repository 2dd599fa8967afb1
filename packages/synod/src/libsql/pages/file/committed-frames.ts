/**
 * Reads the frames that SQLite has just committed, and checks them before they are replicated. Each frame stores a
 * checksum that continues from that of the frame before it. The WAL index, which is in memory, has the checksums at both
 * ends of a commit, and the page of each frame. So if all frames pass, they are what SQLite has committed.
 *
 * @module
 */
import { StorageFailure } from '../../../machine/index.ts'
import { frameBytes, frameHeaderBytes, frameOffsetInWal } from './frame-writer.ts'
import { readUpTo } from './io.ts'
import { addToChecksum, field, framesIn, type IndexHeader } from './wal-index.ts'

/** How many frames one read fetches, if they are wanted in their order. */
const windowFrames = 32
/** Where a frame's header has the checksum. */
const checksumOffset = 16
/** The first frame's checksum continues from that of this many bytes of the WAL's header. */
const summedHeaderBytes = 24

/** The frames between two headers of the WAL index. */
export interface FrameRange {
  readonly before: IndexHeader
  readonly after: IndexHeader
  /** The page of each frame. */
  readonly pages: readonly number[]
}

export class CommittedFrames {
  private readonly walPath: string
  private range: FrameRange = { before: new Int32Array(), after: new Int32Array(), pages: [] }
  private firstFrame = 0
  /** Whether each frame of the range has passed. */
  private isChecked: boolean[] = []
  private readonly window = new Uint8Array(windowFrames * frameBytes)
  private readonly words = new Int32Array(this.window.buffer)
  private readonly view = new DataView(this.window.buffer)
  /** The window has the frames from `windowStart` up to the one before `windowEnd`. All of them have passed. */
  private windowStart = 0
  private windowEnd = 0
  /** The checksum of the window's last frame. */
  private readonly sum = new Int32Array(2)

  constructor(walPath: string) {
    this.walPath = walPath
  }

  /** Turns to another commit. */
  expect(range: FrameRange): void {
    this.range = range
    this.firstFrame = framesIn(range.before) + 1
    this.isChecked = range.pages.map(() => false)

    this.windowStart = this.firstFrame
    this.windowEnd = this.firstFrame
  }

  private get lastFrame(): number {
    return framesIn(this.range.after)
  }

  /** Returns the page in a frame, which is valid until the next call. Throws if the frame is damaged. */
  imageIn(walFile: number, frame: number): Uint8Array {
    if (frame < this.windowStart || frame >= this.windowEnd) this.loadWindowWith(walFile, frame)

    const start = (frame - this.windowStart) * frameBytes
    return this.window.subarray(start + frameHeaderBytes, start + frameBytes)
  }

  /** Checks the frames that nobody has asked for. The others' checksums prove nothing without them. */
  checkRest(walFile: number): void {
    for (let at = this.isChecked.indexOf(false); at >= 0; at = this.isChecked.indexOf(false, at))
      this.loadWindowWith(walFile, this.firstFrame + at)
  }

  private loadWindowWith(walFile: number, frame: number): void {
    const fitsWhole = this.range.pages.length <= windowFrames
    const start = fitsWhole ? this.firstFrame : frame
    const count = fitsWhole || frame === this.windowEnd ? Math.min(windowFrames, this.lastFrame - start + 1) : 1

    this.loadSumBefore(walFile, start)
    this.windowStart = start
    this.windowEnd = start
    this.read(walFile, count * frameBytes, frameOffsetInWal(start), start)

    while (this.windowEnd < start + count) {
      this.check(this.windowEnd)
      this.windowEnd++
    }
  }

  /** Sets `sum` to the checksum from which that of this frame continues. It overwrites the window. */
  private loadSumBefore(walFile: number, frame: number): void {
    const { sum, view, range } = this

    if (frame === 1) {
      this.read(walFile, summedHeaderBytes, 0, frame)
      addToChecksum(sum.fill(0), this.words, 0, summedHeaderBytes / 4)
    } else if (frame === this.firstFrame) {
      sum[0] = range.before[field.frameSum] as number
      sum[1] = range.before[field.frameSum + 1] as number
    } else if (frame !== this.windowEnd) {
      this.read(walFile, 8, frameOffsetInWal(frame - 1) + checksumOffset, frame - 1)
      sum[0] = view.getInt32(0)
      sum[1] = view.getInt32(4)
    }
  }

  private read(walFile: number, bytes: number, position: number, frame: number): void {
    const count = readUpTo(walFile, this.window.subarray(0, bytes), position)
    if (count < bytes) throw this.failure(frame + Math.floor(count / frameBytes), 'is missing')
  }

  private check(frame: number): void {
    const { sum, view, words, range } = this
    const start = (frame - this.windowStart) * frameBytes
    const firstWord = start / 4

    // The checksum covers the first two words of the frame's header, and the page.
    addToChecksum(sum, words, firstWord, firstWord + 2)
    addToChecksum(sum, words, firstWord + frameHeaderBytes / 4, firstWord + frameBytes / 4)
    if (!isSum(sum, view.getInt32(start + checksumOffset), view.getInt32(start + checksumOffset + 4)))
      throw this.failure(frame, 'does not match its checksum')

    const hasRightPage = view.getUint32(start) === range.pages[frame - this.firstFrame]
    const endsRightly =
      frame < this.lastFrame || isSum(sum, range.after[field.frameSum], range.after[field.frameSum + 1])
    if (!hasRightPage || !endsRightly) throw this.failure(frame, 'is not the one that SQLite has committed')

    this.isChecked[frame - this.firstFrame] = true
  }

  /** A start deletes the WAL, so this does not count as damage to the database. */
  private failure(frame: number, problem: string): StorageFailure {
    return new StorageFailure(
      `frame ${frame} of ${this.walPath} ${problem}, because the disk or another program has changed that file: ` +
        'check the disk, and restart this member',
    )
  }
}

function isSum(sum: Int32Array, first: number | undefined, second: number | undefined): boolean {
  return sum[0] === first && sum[1] === second
}
