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
    const found = this.lastStartingAtOrBefore(start)
    if (found === undefined) return false
    if (found.end === undefined) return true
    // A range without an upper bound cannot fit into an interval that has one.
    return start < found.end && end !== undefined && end <= found.end
  }

  /** Whether every key of the other set is in this one. */
  hasAll(other: KeyRanges): boolean {
    return other.intervals.every((interval) => this.has(interval))
  }

  /** Returns the interval that contains the key, or undefined if the key is not in the set. */
  around(key: KeyText): Interval | undefined {
    const found = this.lastStartingAtOrBefore(key)
    if (found === undefined) return undefined
    return found.end === undefined || key < found.end ? found : undefined
  }

  /**
   * Returns a wider set that reaches as far as the key. If this set has the key already, it is returned itself.
   * Otherwise the result is one interval from the lowest key to the highest, including all gaps. For example, [a, c)
   * and the key x give everything from a through x.
   *
   * Because of those gaps, the result must never be used to grant permissions. It is meant as an outer bound. A lease
   * keeps such a bound of its keys, and a user who may write all of the bound need not be checked against each key.
   *
   * @internal
   */
  reaching(key: KeyText): KeyRanges {
    if (this.around(key) !== undefined) return this

    // Appending a zero byte gives the very next key, so this interval contains nothing but `key`.
    const onlyKey = { start: key, end: `${key}\0` }
    const { start } = this.intervals[0] ?? onlyKey
    const { end } = this.intervals.at(-1) ?? onlyKey
    return new KeyRanges([{ start: key < start ? key : start, end: laterEnd(end, onlyKey.end) }])
  }

  /** Finds the last interval that starts at or before the key, by binary search. */
  private lastStartingAtOrBefore(key: KeyText): Interval | undefined {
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
