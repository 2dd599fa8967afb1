import { startTimeout } from 'synod/internal/runtime'

/** Each sampler chooses about this many items each second. At lower rates, it chooses all of them. */
const samplesPerSecond = 100

/**
 * Chooses which items, such as calls or messages, to measure, so that the cost does not grow with their rate. A chosen
 * item stands for those that were skipped, so that weighted sums are right on average.
 */
export class Sampler {
  private itemsThisSecond = 0
  private itemsLastSecond = 0

  /** Counts an item. Returns its weight, or 0 if it is not chosen. */
  next(): number {
    this.itemsThisSecond++
    // Early in a second, its count is still low, so the previous second is the better estimate of the rate.
    const rate = Math.max(this.itemsThisSecond, this.itemsLastSecond)
    // The timer does not run while there are no items.
    const isFirstAfterIdle = rate === 1 && this.itemsLastSecond === 0
    if (isFirstAfterIdle) this.beginSecond()

    if (rate <= samplesPerSecond) return 1
    // Sample with the probability samplesPerSecond / rate. The weight is the inverse of that.
    return Math.random() * rate < samplesPerSecond ? rate / samplesPerSecond : 0
  }

  /** Starts the timer that ends the current second. It restarts itself until a second passes without items. */
  private beginSecond(): void {
    startTimeout(() => {
      this.itemsLastSecond = this.itemsThisSecond
      this.itemsThisSecond = 0
      if (this.itemsLastSecond > 0) this.beginSecond()
    }, 1000).unref()
  }
}
