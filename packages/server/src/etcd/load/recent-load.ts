import { LoadTables } from './load-tables.ts'
import type { Amounts, Source } from './load-tables.ts'

export const keptSeconds = 60
const sliceMs = 5000

interface Slice {
  readonly began: number
  readonly tables: LoadTables
}

/**
 * The requests of the last minute, for the load report. They are summed in slices of a few seconds, so that old ones
 * can be dropped together. Times are monotonic, in milliseconds.
 */
export class RecentLoad {
  private readonly began: number
  private slices: readonly Slice[] = []

  constructor(now: number) {
    this.began = now
  }

  add(source: Source, amounts: Amounts, now: number): void {
    const began = this.startOfSlice(now)
    let slice = this.slices.at(-1)
    if (slice?.began !== began) {
      slice = { began, tables: new LoadTables() }
      const oldestKept = began - 1000 * keptSeconds
      const keptSlices = this.slices.filter((earlier) => earlier.began >= oldestKept)
      this.slices = [...keptSlices, slice]
    }

    slice.tables.add(source, amounts)
  }

  /** The slices that cover the last `seconds`, and the time since the first of them began. */
  last(seconds: number, now: number): { readonly milliseconds: number; readonly slices: readonly LoadTables[] } {
    const from = this.startOfSlice(Math.max(this.began, now - 1000 * seconds))
    const slices = this.slices.filter(({ began }) => began >= from).map(({ tables }) => tables)
    return { milliseconds: Math.max(1, Math.round(now - from)), slices }
  }

  private startOfSlice(time: number): number {
    return this.began + sliceMs * Math.floor((time - this.began) / sliceMs)
  }
}
