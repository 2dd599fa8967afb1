/**
 * A _segment_ is the index of a fixed number of consecutive frames, in memory that all threads share. Only the member's
 * thread changes it, and no change affects what an existing view finds there. So readers need no lock.
 *
 * @module
 */
import { assert } from '../../../core/index.ts'

/** It can be sent to another thread. A frame's _entry_ is its number within the segment, from 1 to `length`. */
export interface Segment {
  /** The number of the frame that precedes the segment. It is a multiple of `length`. */
  readonly before: number
  readonly length: number
  /** Where `FrameImages` keeps the content of the frames. */
  readonly place: number
  /** By entry: the frame's page, or 0 if it is not linked. */
  readonly pages: Uint32Array
  /** By entry: the `hashOfPage`. */
  readonly hashes: Uint32Array
  /** By entry: the previous entry of the same page, or 0. */
  readonly previous: Uint32Array
  /** By entry: 0, unless the frame is undone. It is then the last frame at that moment, minus `before`. */
  readonly undoneAt: Uint32Array
  /** A hash table of the newest entry of each page. It is at most half full, and 0 marks a free slot. */
  readonly slots: Uint32Array
  /** Its only element becomes 1 before another segment can get the place. */
  readonly isFreed: Uint32Array
}

export function newSegment(before: number, length: number, place: number): Segment {
  const columnWords = length + 1
  const slotWords = 2 * length
  const words = new Uint32Array(new SharedArrayBuffer(4 * (4 * columnWords + slotWords + 1)))
  const column = (at: number): Uint32Array => words.subarray(at * columnWords, (at + 1) * columnWords)

  return {
    before,
    length,
    place,
    pages: column(0),
    hashes: column(1),
    previous: column(2),
    undoneAt: column(3),
    slots: words.subarray(4 * columnWords, -1),
    isFreed: words.subarray(-1),
  }
}

export function hasFrame({ before, length }: Segment, frame: number): boolean {
  return frame > before && frame <= before + length
}

/** Makes a frame the newest one of its page. It must come after the last frame of every view. */
export function linkFrame(segment: Segment, frame: number, page: number, hash: number): void {
  const { pages, hashes, previous, slots } = segment
  const entry = frame - segment.before
  assert(pages[entry] === 0, 'a frame of this segment is linked once')

  const slot = slotOf(segment, page)
  pages[entry] = page
  hashes[entry] = hash
  previous[entry] = slots[slot] as number

  // This comes last, so that a thread which finds the entry also sees its fields.
  Atomics.store(slots, slot, entry)
}

/** Hides the segment's frames after `keptFrame` from the views that end after `lastFrame`, of which none may exist yet. */
export function undoFrames({ before, length, undoneAt }: Segment, keptFrame: number, lastFrame: number): void {
  const lastEntry = Math.min(lastFrame - before, length)

  // A frame that was undone earlier must stay hidden from the views that were made since.
  for (let entry = Math.max(keptFrame - before, 0) + 1; entry <= lastEntry; entry++)
    if (undoneAt[entry] === 0) Atomics.store(undoneAt, entry, lastFrame - before)
}

/** Returns the entry of a page for the view that ends at `lastFrame`, or 0 if this segment has none. */
export function findEntry(segment: Segment, page: number, lastFrame: number): number {
  const { previous, undoneAt, slots } = segment
  const viewEnd = lastFrame - segment.before
  if (viewEnd <= 0) return 0

  // Another page may take a free slot at this moment. All its entries then come after the view, and are skipped.
  for (let entry = Atomics.load(slots, slotOf(segment, page)); entry !== 0; entry = previous[entry] as number) {
    if (entry > viewEnd) continue

    const undoneEnd = Atomics.load(undoneAt, entry)
    if (undoneEnd === 0 || viewEnd <= undoneEnd) return entry
  }
  return 0
}

/** Returns the slot that has the page, or else the free one that it would get. */
function slotOf({ pages, slots }: Segment, page: number): number {
  // The factor spreads consecutive pages, which would otherwise form one long run of taken slots.
  for (let slot = (Math.imul(page, 383) >>> 0) % slots.length; ; slot = (slot + 1) % slots.length) {
    const entry = Atomics.load(slots, slot)
    if (entry === 0 || pages[entry] === page) return slot
  }
}
