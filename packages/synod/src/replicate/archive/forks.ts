/**
 * Finds the places where two clusters have written different entries into one lineage.
 *
 * @module
 */
import type { Index } from '../../core/index.ts'
import { DamagedObject } from './envelope.ts'
import type { Listed, SegmentName } from './layout.ts'
import { linkIn, type Segment } from './objects.ts'
import { readSegment } from './reading.ts'
import type { ArchiveStore, StoreCallOptions } from './stores/store.ts'

/** Two segments that have different links at one index. */
export interface Fork {
  /** The index after which the first of them begins. */
  readonly after: Index
  readonly keys: readonly [string, string]
}

/**
 * Compares the links of segments that overlap, and returns the forks, oldest first. `segments` must ascend by index. It
 * reads only those within which another one ends, which is rare except after a change of leader.
 */
export async function findForks(
  store: ArchiveStore,
  segments: readonly Listed<SegmentName>[],
  options: StoreCallOptions,
): Promise<Fork[]> {
  const forks: Fork[] = []

  for (const [place, segment] of segments.entries()) {
    const overlapping = endingWithin(segments, place, segment.after)
    const needsContent = overlapping.some(({ index }) => index < segment.index)
    const content = needsContent ? await readIfIntact(store, segment.key, options) : undefined

    for (const other of overlapping) {
      const link = other.index === segment.index ? segment.link : content && linkIn(content, other.index)
      if (link !== undefined && link !== other.link)
        forks.push({ after: Math.min(other.after, segment.after), keys: [other.key, segment.key] })
    }
  }
  return forks.toSorted((a, b) => a.after - b.after)
}

/** Returns the segments before `place` that end after the index `after`. */
function endingWithin(segments: readonly Listed<SegmentName>[], place: number, after: Index): Listed<SegmentName>[] {
  let first = place
  while ((segments[first - 1]?.index ?? 0) > after) first--
  return segments.slice(first, place)
}

/** A damaged segment cannot be replayed, so it mixes nothing. Whoever needs it reports the damage. */
async function readIfIntact(store: ArchiveStore, key: string, options: StoreCallOptions): Promise<Segment | undefined> {
  try {
    return await readSegment(store, key, options)
  } catch (error) {
    if (error instanceof DamagedObject) return undefined
    throw error
  }
}
