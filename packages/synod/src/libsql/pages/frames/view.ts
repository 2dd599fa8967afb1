import { findEntry, type Segment } from './segment.ts'

/** One state of the database. It never changes, even if its commit is undone. */
export interface View {
  /** The view sees no later frame. Each new view ends later than all earlier ones. */
  readonly lastFrame: number
  readonly pageCount: number
  /** The database's checksum, which is the sum of its pages' hashes. */
  readonly sum: number
  /** See `Pages`. It cannot be `lastFrame`, because the frames of a writer that gives up are used again. */
  readonly contentId: string
}

/** Describes the pages of the database file, in shared memory. Both arrays are indexed by the page's number. */
export interface FileIndex {
  readonly hashes: Uint32Array
  /**
   * Counts how often checkpoints have written the page. A cache cannot go by the hash: two contents have the
   * same one whenever they differ only in a record that ends with its own CRC-32.
   */
  readonly versions: Uint32Array
}

/** All that a thread needs to read a view. It can be sent there, and is valid until its `Hold` is released. */
export interface Reading {
  readonly view: View
  /** In the order of their frames. They have at least all frames of the view that the database file lacks. */
  readonly segments: readonly Segment[]
  readonly fileIndex: FileIndex
  readonly marks: Marks
}

/**
 * Lets any thread notice that its hold or its ticket has ended, which would otherwise mix two states silently. Each array
 * is in shared memory, and has the low 32 bits of one number.
 */
export interface Marks {
  /** The last frame of the latest horizon that a checkpoint has begun to copy. */
  readonly horizon: Int32Array
  /** The number of the current `WriteTicket`, or of the next one if none is out. */
  readonly ticket: Int32Array
}

export interface Frame {
  readonly segment: Segment
  readonly entry: number
  readonly hash: number
}

/** Returns the frame in which a view has a page, or undefined if it reads the page from the database file. */
export function findFrame({ view, segments }: Reading, page: number): Frame | undefined {
  for (let at = segments.length - 1; at >= 0; at--) {
    const segment = segments[at] as Segment
    const entry = findEntry(segment, page, view.lastFrame)
    if (entry !== 0) return { segment, entry, hash: segment.hashes[entry] as number }
  }
  return undefined
}

/** Returns the hash of a page, or 0 if that lies beyond the view's end. */
export function hashIn(reading: Reading, page: number): number {
  if (page > reading.view.pageCount) return 0
  return findFrame(reading, page)?.hash ?? (reading.fileIndex.hashes[page] as number)
}

/** Returns an index that has room for this many pages. That is a copy, unless the given one is large enough. */
export function fileIndexWithRoom(pageCount: number, index?: FileIndex): FileIndex {
  if (index !== undefined && pageCount < index.hashes.length) return index

  const length = Math.floor(1.25 * pageCount) + 1
  const enlarged = (words: ArrayLike<number> = []): Uint32Array => {
    const copy = new Uint32Array(new SharedArrayBuffer(4 * length))
    copy.set(words)
    return copy
  }
  return { hashes: enlarged(index?.hashes), versions: enlarged(index?.versions) }
}
