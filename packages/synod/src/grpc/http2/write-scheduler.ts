/** A connection with output to flush at the end of this tick. */
export interface ScheduledWriter {
  endOfTick(): void
}

/**
 * Batches writes per tick of the event loop, so that all of a connection's responses from one tick leave in one write.
 */
export class WriteScheduler {
  private waiting: ScheduledWriter[] = []
  private scheduled = false
  private readonly schedule: (run: () => void) => void

  private readonly run = (): void => {
    this.scheduled = false
    const waiting = this.waiting
    this.waiting = []
    for (const writer of waiting) writer.endOfTick()
  }

  /** `schedule` must call `run` once, at the end of the tick. */
  constructor(schedule: (run: () => void) => void = setImmediate) {
    this.schedule = schedule
  }

  add(writer: ScheduledWriter): void {
    this.waiting.push(writer)
    if (this.scheduled) return

    this.scheduled = true
    this.schedule(this.run)
  }
}
