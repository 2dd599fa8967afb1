import type { Interval, KeyText } from '../mvcc/key-text.ts'

/**
 * A set of keys, such as those that a user may read, stored as sorted disjoint intervals. Overlapping and adjacent
 * intervals are merged, so a range is in the set exactly if a single interval contains it. An interval whose `end` is
 * undefined has no upper bound.
 */
export class KeyRanges {
  private readonly intervals: readonly Interval[]

  constructor(intervals: readonly Interval[]) {
    const merged: Interval[] = []
    for (const next of intervals.filter(isNotEmpty).toSorted(byStart)) {
      const last = merged.at(-1)
      // A gap before `next` starts a new interval. Otherwise, `next` extends the last one.
      if (last === undefined || isBefore(last.end, next.start)) merged.push(next)
      else merged[merged.length - 1] = { start: last.start, end: laterEnd(last.end, next.end) }
    }
    this.intervals = merged
  }

  /** Whether every key from `start` (inclusive) to `end` (exclusive) is in the set. */
  has({ start, end }: Interval): boolean {
    const found = this.lastFrom(start)
    if (found === undefined) return false
    if (found.end === undefined) return true
    return start < found.end && end !== undefined && end <= found.end
  }

  /** Whether every key of the other set is in this one. */
  hasAll(other: KeyRanges): boolean {
    return other.intervals.every((interval) => this.has(interval))
  }

  /** Returns the interval that contains the key, or undefined if the key is not in the set. */
  around(key: KeyText): Interval | undefined {
    const found = this.lastFrom(key)
    if (found === undefined) return undefined
    return found.end === undefined || key < found.end ? found : undefined
  }

  /**
   * Returns this set if it has the key, and otherwise the smallest single interval that contains both.
   *
   * That interval includes the gaps, so it is no union and must not be used to grant permissions. It serves a lease,
   * which caches an outer bound of its keys so that a permission check need not visit each one. A bound that is too
   * wide only makes the lease scan its keys.
   *
   * @internal
   */
  reaching(key: KeyText): KeyRanges {
    if (this.around(key) !== undefined) return this

    const onlyKey = { start: key, end: `${key}\0` }
    const { start } = this.intervals[0] ?? onlyKey
    const { end } = this.intervals.at(-1) ?? onlyKey
    return new KeyRanges([{ start: key < start ? key : start, end: laterEnd(end, onlyKey.end) }])
  }

  /** The last interval that starts at or before the key. */
  private lastFrom(key: KeyText): Interval | undefined {
    let from = 0
    let to = this.intervals.length
    while (from < to) {
      const middle = (from + to) >>> 1
      if ((this.intervals[middle]?.start ?? '') <= key) from = middle + 1
      else to = middle
    }
    return this.intervals[from - 1]
  }
}

function isNotEmpty({ start, end }: Interval): boolean {
  return end === undefined || start < end
}

function byStart(a: Interval, b: Interval): number {
  if (a.start === b.start) return 0
  return a.start < b.start ? -1 : 1
}

/** An undefined `end` lies after every key. */
function isBefore(end: KeyText | undefined, start: KeyText): boolean {
  return end !== undefined && end < start
}

/** The later of two ends. It is undefined (no upper bound) if either is. */
function laterEnd(a: KeyText | undefined, b: KeyText | undefined): KeyText | undefined {
  if (a === undefined || b === undefined) return undefined
  return a < b ? b : a
}
