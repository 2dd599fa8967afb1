/** Measures a queue: how many wait in it, and for how long all of them have waited. Times are in milliseconds. */
export class WaitMeter {
  private readonly now: () => number
  private count = 0
  /** When the count was last set, and the total of the waits until then. */
  private setAt = 0
  private earlierMs = 0

  constructor(now: () => number) {
    this.now = now
  }

  get waiting(): number {
    return this.count
  }

  set waiting(count: number) {
    if (count === this.count) return

    const now = this.now()
    this.earlierMs = this.waitedMsAt(now)
    this.setAt = now
    this.count = count
  }

  /** It includes the waits that have not ended, so that it also rises while the queue is stuck. */
  get waitedMs(): number {
    return this.waitedMsAt(this.now())
  }

  private waitedMsAt(now: number): number {
    return this.earlierMs + this.count * (now - this.setAt)
  }
}
