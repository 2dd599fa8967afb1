/** A connection with output to flush at the end of this tick. */
export interface ScheduledWriter {
  endOfTick(): void
}

/**
 * Batches writes per tick of the event loop, so that all of a connection's responses from one tick leave in one write.
 */
export class WriteScheduler {
  private waiting: ScheduledWriter[] = []
  private isScheduled = false
  private readonly schedule: (run: () => void) => void

  private readonly flushWaiting = (): void => {
    this.isScheduled = false

    // A writer may add itself again while it flushes. It then goes into the new list, for the next tick.
    const waiting = this.waiting
    this.waiting = []
    for (const writer of waiting) writer.endOfTick()
  }

  /** `schedule` must call `run` once, at the end of the tick. */
  constructor(schedule: (run: () => void) => void = setImmediate) {
    this.schedule = schedule
  }

  /** Has the writer's `endOfTick` called once, at the end of this tick. */
  add(writer: ScheduledWriter): void {
    this.waiting.push(writer)
    if (this.isScheduled) return

    this.isScheduled = true
    this.schedule(this.flushWaiting)
  }
}
