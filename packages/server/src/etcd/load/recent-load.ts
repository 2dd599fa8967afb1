import { LoadTables } from './load-tables.ts'
import type { Amounts, Source } from './load-tables.ts'

export const keptSeconds = 60
const sliceMs = 5000

/** The sums of the requests that ended within one period of `sliceMs`. */
interface Slice {
  readonly startsAt: number
  readonly tables: LoadTables
}

/**
 * The requests of the last minute, for the load report. They are summed in slices of a few seconds, so that old ones
 * can be dropped together. Times are monotonic, in milliseconds.
 */
export class RecentLoad {
  /** When the recording began. The first slice starts at this time, and the others follow without gaps. */
  private readonly origin: number
  /** Oldest first. A period without requests has no slice. */
  private slices: readonly Slice[] = []

  constructor(now: number) {
    this.origin = now
  }

  /** Records a request. `source` says who sent it and for which keys, and `amounts` says what it cost. */
  add(source: Source, amounts: Amounts, now: number): void {
    const startsAt = this.startOfSlice(now)
    let slice = this.slices.at(-1)

    // The first request of a new period adds a slice, and drops those that have become too old.
    if (slice?.startsAt !== startsAt) {
      slice = { startsAt, tables: new LoadTables() }
      const oldestKept = startsAt - 1000 * keptSeconds
      const keptSlices = this.slices.filter((earlier) => earlier.startsAt >= oldestKept)
      this.slices = [...keptSlices, slice]
    }

    slice.tables.add(source, amounts)
  }

  /**
   * Returns the slices that cover the last `seconds`. Slices are not split, so the result also says how many
   * milliseconds they really cover. That number is at least 1, so that a rate can be computed from it.
   */
  last(seconds: number, now: number): { readonly milliseconds: number; readonly slices: readonly LoadTables[] } {
    const from = this.startOfSlice(Math.max(this.origin, now - 1000 * seconds))
    const slices = this.slices.filter(({ startsAt }) => startsAt >= from).map(({ tables }) => tables)
    return { milliseconds: Math.max(1, Math.round(now - from)), slices }
  }

  private startOfSlice(time: number): number {
    return this.origin + sliceMs * Math.floor((time - this.origin) / sliceMs)
  }
}
