import type { Milliseconds } from '../../core/index.ts'

/** After this much reading, the clients' sockets wait for the next tick. */
const sliceMs: Milliseconds = 100

/**
 * Measures and limits the time that a server spends on reading from its clients, which includes starting their calls.
 *
 * Node.js reads up to 2 MiB from each socket in one tick. Under overload, each tick would handle all that arrived
 * during the previous one. The ticks would grow to seconds, and timers and other sockets would starve.
 *
 * Reading time is therefore divided into slices. After each read, a connection adds the time that it took to `total`.
 * If the slice is then over, the connection pauses its socket, and calls `onNextSlice` to be resumed after this tick.
 */
export class ReadingTime {
  /** The time spent on reading since the server started. */
  total: Milliseconds = 0
  /** The value of `total` at which the slice is over. A slice may span many ticks, so light load needs no timer. */
  private sliceEnd: Milliseconds = sliceMs
  /** The callbacks that resume the connections that have paused. */
  private readonly waiting: (() => void)[] = []
  /** How many consecutive ticks have ended a slice. */
  private slicesInRow = 0

  get isSliceOver(): boolean {
    return this.total >= this.sliceEnd
  }

  /** Whether the last tick spent a whole slice on reading, so that input is piling up unseen in the sockets. */
  get isBehind(): boolean {
    // One finished slice proves nothing, because it may have been used up slowly, over many ticks. But if the next tick
    // finishes a slice too, that second slice was used up within a single tick.
    return this.slicesInRow >= 2
  }

  /** Calls `resume` when the next slice begins, at the end of this tick. */
  onNextSlice(resume: () => void): void {
    // `endTick` is already scheduled if another connection is waiting, or if its last run has scheduled it again.
    const isEndOfTickScheduled = this.waiting.length > 0 || this.slicesInRow > 0
    if (!isEndOfTickScheduled) setImmediate(() => this.endTick())
    this.waiting.push(resume)
  }

  /**
   * Begins a new slice, and resumes the paused connections. It then schedules itself for the next tick, to see whether
   * that tick uses up a slice too. A tick in which no connection has paused ends the series.
   */
  private endTick(): void {
    if (this.waiting.length === 0) {
      this.slicesInRow = 0
      return
    }

    this.slicesInRow++
    this.sliceEnd = this.total + sliceMs
    setImmediate(() => this.endTick())
    for (const resume of this.waiting.splice(0)) resume()
  }
}
