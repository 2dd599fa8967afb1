/** The most steps in one tick, however many tasks there are. */
const stepsPerTick = 4

/**
 * Runs long tasks, such as large responses, in turn. Each gets at most one step per tick of the event loop, so that
 * other calls are served in between.
 */
export class StepQueue {
  /** The step function of each unfinished task, in the order of their turns. */
  private readonly tasks: (() => boolean)[] = []
  private isScheduled = false

  /** Calls `step` in later ticks. It returns true if it has more to do, and false when the task is finished. */
  add(step: () => boolean): void {
    this.tasks.push(step)
    if (this.isScheduled) return

    this.isScheduled = true
    setImmediate(() => this.run())
  }

  private run(): void {
    const stepsOfThisTick = this.tasks.splice(0, stepsPerTick)

    // Schedule the next tick for the tasks whose turn has not come. If there are none, `add` below does that as needed.
    this.isScheduled = this.tasks.length > 0
    if (this.isScheduled) setImmediate(() => this.run())

    // An unfinished task goes to the back of the queue.
    for (const step of stepsOfThisTick) {
      const hasMore = step()
      if (hasMore) this.add(step)
    }
  }
}
