/**
 * Counts values in buckets. Recording a value takes a few comparisons and allocates nothing, so it can be done for
 * every request.
 */
export class Histogram {
  /** The inclusive upper bound of each bucket, in ascending order. One more bucket takes all larger values. */
  readonly bounds: readonly number[]
  /** The number of values in each bucket. */
  readonly counts: Float64Array
  /** The sum of all recorded values. */
  sum = 0

  constructor(bounds: readonly number[]) {
    this.bounds = bounds
    this.counts = new Float64Array(bounds.length + 1)
  }

  record(value: number): void {
    const { bounds, counts } = this
    let bucket = 0
    while (bucket < bounds.length && value > (bounds[bucket] ?? 0)) bucket++
    counts[bucket] = (counts[bucket] ?? 0) + 1
    this.sum += value
  }

  /** Adds the counts of another histogram with the same bounds. */
  add(other: Histogram): void {
    for (const [bucket, count] of other.counts.entries()) this.counts[bucket] = (this.counts[bucket] ?? 0) + count
    this.sum += other.sum
  }
}

/** Returns `count` bounds, each twice the one before. For example, `doublingBounds(5, 3)` is `[5, 10, 20]`. */
export function doublingBounds(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first * 2 ** i)
}
