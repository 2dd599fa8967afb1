/**
 * Finds, from a listing alone, which parts of a lineage can be restored.
 *
 * @module
 */
import type { Index } from '../../core/index.ts'
import type { GapName, Listed, Position, SegmentName, SnapshotName } from './layout.ts'

/** A lineage's objects. Each list is in ascending order of `index`. */
export interface Listing {
  readonly snapshots: readonly Listed<SnapshotName>[]
  readonly segments: readonly Listed<SegmentName>[]
  readonly gaps: readonly Listed<GapName>[]
}

/** A snapshot and the unbroken log after it. Every index and time from `from` to `to` can be restored. */
export interface Range {
  from: Position
  to: Position
  /** The snapshots within the range, by ascending index. There is at least one. */
  readonly snapshots: Listed<SnapshotName>[]
  /**
   * The segments in the order of a replay: each begins at or before the end of the previous one, and ends later. To
   * replay from a snapshot, take those with a higher `index` than the snapshot's.
   */
  readonly segments: Listed<SegmentName>[]
}

/** Returns the restorable ranges, oldest first. */
export function rangesOf({ snapshots, segments }: Pick<Listing, 'snapshots' | 'segments'>): Range[] {
  const ranges: Range[] = []
  const unused = segments.toSorted((a, b) => b.after - a.after || a.index - b.index)

  for (const snapshot of snapshots) {
    let range = ranges.at(-1)
    if (range === undefined || snapshot.index > range.to.index) {
      range = { from: snapshot, to: snapshot, snapshots: [], segments: [] }
      ranges.push(range)
    }
    range.snapshots.push(snapshot)
    range.to = furthestOf(range.to, snapshot)

    // Follow the log as far as it is unbroken. The segment that begins first is at the end of `unused`.
    for (let next = unused.at(-1); next !== undefined && next.after <= range.to.index; next = unused.at(-1)) {
      unused.pop()
      if (next.index > range.to.index) range.segments.push(next)
      range.to = furthestOf(range.to, next)
    }
  }
  return ranges
}

/** Of two overlapping leaders, one may have reached the higher index, and the other the later time. */
function furthestOf(a: Position, b: Position): Position {
  const { index, link } = b.index > a.index ? b : a
  return { index, link, time: Math.max(a.time, b.time) }
}

/**
 * Tells damage from an intended gap between two ranges. Returns the first index after `after`, up to `through`, that is
 * neither in a segment nor in a recorded gap. If there is one, an object is missing.
 */
export function firstMissingIndex({ segments, gaps }: Listing, after: Index, through: Index): Index | undefined {
  let covered = after
  for (const span of [...segments, ...gaps].toSorted((a, b) => a.after - b.after)) {
    if (span.after > covered) break
    covered = Math.max(covered, span.index)
  }
  return covered < through ? covered + 1 : undefined
}
