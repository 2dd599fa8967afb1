import { assert } from '../../../core/index.ts'
import type { WritablePages } from '../engine/pages.ts'
import { hashOfPage, pageBytes } from '../file/page.ts'
import type { PageReader } from './page-reader.ts'
import { hasFrame, type Segment } from './segment.ts'
import { hashIn, type Frame, type Reading, type View } from './view.ts'

/** Lets one thread write the frames of the next commit. It can be sent there. */
export interface WriteTicket {
  /** It counts the tickets of its `Frames`. */
  readonly number: number
  /** Tells its `Frames` from the others in this process. */
  readonly framesId: number
  /** The newest view, which the commit changes. */
  readonly reading: Reading
  readonly firstFrame: number
}

/** The frames that a ticket's holder has written. It can be sent to the member's thread. */
export interface WrittenFrames {
  readonly ticketNumber: number
  /** The view that the frames make, once they are linked. */
  readonly view: View
  /** The pages in ascending order, and the frame and the hash of each. */
  readonly pages: Uint32Array
  readonly frames: Float64Array
  readonly hashes: Uint32Array
}

const zeros = new Uint8Array(pageBytes)

/**
 * Writes pages to frames that are not linked, so that no other reader can reach them. It may run several of SQLite's
 * transactions, whose changes all become one commit.
 */
export class FrameWriter implements WritablePages {
  pageCount: number
  private readonly ticket: WriteTicket
  private readonly reader: PageReader
  private readonly segmentFor: (frame: number) => Segment
  /** The state after the last of SQLite's transactions that has committed. */
  private committed: Omit<View, 'sum'>
  private commitCount = 0
  /** The frame of each page that those transactions have written. */
  private readonly committedFrames = new Map<number, Frame>()
  /** Likewise for the open transaction. It may overwrite only these. */
  private readonly openFrames = new Map<number, Frame>()
  /** The smallest size that the database has had in the open transaction. A later page has lost its earlier content. */
  private keptCount: number
  private nextFrame: number
  /** The segment that was written last. */
  private segment: Segment | undefined

  /** `segmentFor` calls the method of that name in `Frames`, which may be on another thread. */
  constructor(ticket: WriteTicket, reader: PageReader, segmentFor: (frame: number) => Segment) {
    const { view, segments } = ticket.reading
    this.ticket = ticket
    this.reader = reader
    this.segmentFor = segmentFor

    this.committed = { ...view, lastFrame: ticket.firstFrame - 1 }
    this.pageCount = view.pageCount
    this.keptCount = view.pageCount
    this.nextFrame = ticket.firstFrame
    this.segment = segments.at(-1)
  }

  get contentId(): string {
    return this.committed.contentId
  }

  read(page: number, into: Uint8Array): void {
    const isKept = page <= this.keptCount
    const frame = this.openFrames.get(page) ?? (isKept ? this.committedFrames.get(page) : undefined)

    if (frame !== undefined) this.reader.images.read(frame, page, into)
    else if (isKept) this.reader.read(this.ticket.reading, page, into)
    else into.fill(0)
  }

  write(page: number, image: Uint8Array): void {
    const { number, reading } = this.ticket
    assert(Atomics.load(reading.marks.ticket, 0) === (number | 0), 'a writer writes only while its ticket is out')

    const { segment, entry } = this.openFrames.get(page) ?? this.takeFrame()
    this.reader.images.write(segment, entry, image)
    this.openFrames.set(page, { segment, entry, hash: hashOfPage(page, image) })
    this.pageCount = Math.max(this.pageCount, page)
  }

  private takeFrame(): Omit<Frame, 'hash'> {
    const frame = this.nextFrame++
    if (this.segment === undefined || !hasFrame(this.segment, frame)) this.segment = this.segmentFor(frame)

    return { segment: this.segment, entry: frame - this.segment.before }
  }

  truncate(pageCount: number): void {
    for (const page of this.openFrames.keys()) if (page > pageCount) this.openFrames.delete(page)

    this.pageCount = pageCount
    this.keptCount = Math.min(this.keptCount, pageCount)
  }

  commit(): void {
    const { openFrames, committedFrames, pageCount } = this
    const isUnchanged = openFrames.size === 0 && pageCount === this.keptCount && pageCount === this.committed.pageCount
    if (isUnchanged) return this.rollBack()

    // SQLite does not write a new page that it has already freed again. But a view may read from the database file only
    // the pages that it has always had, because a checkpoint may truncate the others.
    for (let page = this.keptCount + 1; page <= pageCount; page++) if (!openFrames.has(page)) this.write(page, zeros)

    for (let page = pageCount + 1; page <= this.committed.pageCount; page++) committedFrames.delete(page)
    for (const [page, frame] of openFrames) committedFrames.set(page, frame)

    const contentId = `${this.ticket.framesId}.${this.ticket.number}.${++this.commitCount}`
    this.committed = { lastFrame: this.nextFrame - 1, pageCount, contentId }
    this.rollBack()
  }

  rollBack(): void {
    const { lastFrame, pageCount } = this.committed

    this.openFrames.clear()
    this.nextFrame = lastFrame + 1
    this.pageCount = pageCount
    this.keptCount = pageCount
  }

  /** Returns what was committed, or undefined if that is nothing. */
  finish(): WrittenFrames | undefined {
    const { ticket, committed, committedFrames } = this
    assert(this.openFrames.size === 0, "SQLite's transaction has ended")
    if (this.commitCount === 0) return undefined

    const pages = Uint32Array.from(committedFrames.keys()).toSorted()
    const frames = new Float64Array(pages.length)
    const hashes = new Uint32Array(pages.length)
    let { sum } = ticket.reading.view

    for (const [at, page] of pages.entries()) {
      const { segment, entry, hash } = committedFrames.get(page) as Frame
      frames[at] = segment.before + entry
      hashes[at] = hash
      sum = (sum - hashIn(ticket.reading, page) + hash) >>> 0
    }
    for (let removed = committed.pageCount + 1; removed <= ticket.reading.view.pageCount; removed++)
      sum = (sum - hashIn(ticket.reading, removed)) >>> 0

    // A commit that only removes pages takes a frame's number too, so that its view ends later than the previous one.
    const lastFrame = Math.max(committed.lastFrame, ticket.firstFrame)
    return { ticketNumber: ticket.number, view: { ...committed, lastFrame, sum }, pages, frames, hashes }
  }
}
