import { doublingBounds, Histogram, Rejected, type Failure } from '../../core/index.ts'

/** From an eighth of a millisecond to just above the default timeout. */
const bounds = doublingBounds(0.000_125, 19)

/** The durations and failures of one kind of call on this member. */
export class CallStats {
  /** In seconds, of the calls that succeeded. */
  readonly durations: Histogram = new Histogram(bounds)
  /** By the failure's code. `no-leader` starts at 0, because Prometheus sees no increase in a new series. */
  readonly rejected: Map<string, number> = new Map([['no-leader', 0]])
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
