import { firstAfter } from '../recording/sorted.ts'

/** A quiet period, which is drawn at a fixed width. `from` and `to` are times, and `x` is its left edge in pixels. */
export interface Fold {
  readonly from: number
  readonly to: number
  readonly x: number
}

/** The longest quiet period that is not folded, in pixels. */
const unfoldedMax = 240
/** The part of a quiet period that stays unfolded on each side, in pixels. */
const margin = 40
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
    let savedPixels = 0
    for (const moment of moments) {
      if ((moment - previous) * density > unfoldedMax) {
        const from = previous + margin / density
        const to = moment - margin / density
        folds.push({ from, to, x: from * density - savedPixels })
        savedPixels += (to - from) * density - foldWidth
      }
      previous = moment
    }
    this.folds = folds
  }

  /** The position of a time, in pixels from the start of the run. */
  x(time: number): number {
    const fold = this.folds[firstAfter(this.folds, time, ({ from }) => from) - 1]
    if (fold === undefined) return time * this.density
    if (time >= fold.to) return fold.x + foldWidth + (time - fold.to) * this.density
    return fold.x + (foldWidth * (time - fold.from)) / (fold.to - fold.from)
  }

  /** The inverse of `x`. */
  time(x: number): number {
    const fold = this.folds[firstAfter(this.folds, x, (each) => each.x) - 1]
    if (fold === undefined) return x / this.density

    const inside = x - fold.x
    if (inside >= foldWidth) return fold.to + (inside - foldWidth) / this.density
    return fold.from + (inside / foldWidth) * (fold.to - fold.from)
  }

  isFolded(time: number): boolean {
    const fold = this.folds[firstAfter(this.folds, time, ({ from }) => from) - 1]
    return fold !== undefined && time < fold.to
  }
}
