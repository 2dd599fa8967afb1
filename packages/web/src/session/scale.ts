import { firstAfter } from '../recording/sorted.ts'

/** A long quiet period that the timeline squeezes into a fixed width. */
export interface Fold {
  /** The time at which the fold begins. */
  readonly from: number
  /** The time at which it ends. */
  readonly to: number
  /** Its left edge, in pixels. */
  readonly x: number
}

/** A quiet period is folded if it would be wider than this many pixels. */
const unfoldedMax = 240
/** This many pixels at each end of a quiet period stay unfolded, so that a fold does not touch an event. */
const margin = 40
/** The width of every fold, in pixels. */
const foldWidth = 44

/** Maps times to pixels on the timeline, and back. It is linear, except that long quiet periods are folded. */
export class Scale {
  /** Pixels per millisecond, outside of folds. */
  readonly density: number
  readonly folds: readonly Fold[]

  /** `moments`: the times of visible events, in order. Without them, nothing is folded. */
  constructor(density: number, moments: readonly number[] = []) {
    this.density = density

    const folds: Fold[] = []
    let previous = 0
    let pixelsSavedByEarlierFolds = 0
    for (const moment of moments) {
      if ((moment - previous) * density > unfoldedMax) {
        const from = previous + margin / density
        const to = moment - margin / density
        folds.push({ from, to, x: from * density - pixelsSavedByEarlierFolds })
        pixelsSavedByEarlierFolds += (to - from) * density - foldWidth
      }
      previous = moment
    }
    this.folds = folds
  }

  /** The position of a time, in pixels from the start of the run. */
  x(time: number): number {
    const fold = this.lastFoldStartedBy(time)
    if (fold === undefined) return time * this.density

    const isPastFold = time >= fold.to
    if (isPastFold) return fold.x + foldWidth + (time - fold.to) * this.density

    // Within a fold, time is spread evenly over its width.
    return fold.x + (foldWidth * (time - fold.from)) / (fold.to - fold.from)
  }

  /** The inverse of `x`. */
  time(x: number): number {
    // Find the last fold that starts at or before this position.
    const fold = this.folds[firstAfter(this.folds, x, (each) => each.x) - 1]
    if (fold === undefined) return x / this.density

    const offset = x - fold.x
    if (offset >= foldWidth) return fold.to + (offset - foldWidth) / this.density
    return fold.from + (offset / foldWidth) * (fold.to - fold.from)
  }

  isFolded(time: number): boolean {
    const fold = this.lastFoldStartedBy(time)
    return fold !== undefined && time < fold.to
  }

  private lastFoldStartedBy(time: number): Fold | undefined {
    // `firstAfter` returns the index of the first fold that starts later.
    return this.folds[firstAfter(this.folds, time, ({ from }) => from) - 1]
  }
}
