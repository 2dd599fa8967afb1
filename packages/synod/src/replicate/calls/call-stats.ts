import { doublingBounds, Histogram, Rejected, type Failure } from '../../core/index.ts'

/** The histogram's buckets, in seconds. They double from 0.125 ms to about 33 s, just above the default timeout. */
const bounds = doublingBounds(0.000_125, 19)

/** The durations and failures of one kind of call on this member, such as its commands or its reads. */
export class CallStats {
  /** How long the successful calls took, in seconds. */
  readonly durations: Histogram = new Histogram(bounds)
  /**
   * How many calls were rejected, by error code. Prometheus does not see the first value of a new series as an
   * increase, so `no-leader` is present from the start, and its first occurrence is visible.
   */
  readonly rejected: Map<string, number> = new Map([['no-leader', 0]])
  /** How many calls failed in a way that leaves it unknown whether they took effect. */
  unknown = 0

  succeeded(milliseconds: number): void {
    this.durations.record(milliseconds / 1000)
  }

  failed(failure: Failure): void {
    const { code } = failure.detail
    if (failure instanceof Rejected) this.rejected.set(code, (this.rejected.get(code) ?? 0) + 1)
    else this.unknown++
  }
}
