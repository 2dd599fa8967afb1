import type { Steps } from 'synod/internal/store'
import type { StepQueue } from '../step-queue.ts'

/**
 * After a count, the census rests for this many times as long as it worked, so that it takes at most 1 % of the time.
 */
const restFactor = 100

/**
 * An expensive count for the load report, such as that of all stored keys. It runs in short steps, and its result is
 * shared by all requests for the report. A request calls `refresh`, waits while `isCounting` is true, and then reads
 * `failure` and `latest`.
 */
export class Census<Result> {
  /** The result of the last count that succeeded. */
  latest: Result | undefined
  /** Set if the last count threw an exception. */
  failure: { readonly error: unknown } | undefined
  isCounting = false
  private readonly queue: StepQueue
  /** Returns a generator that performs one count, and yields between its steps. */
  private readonly count: () => Steps<Result>
  /** No new count begins before this time. */
  private restsUntil = 0

  constructor(queue: StepQueue, count: () => Steps<Result>) {
    this.queue = queue
    this.count = count
  }

  /** Begins a new count, unless one is in progress or the census is still resting from the last one. */
  refresh(): void {
    if (this.isCounting || performance.now() < this.restsUntil) return
    this.isCounting = true

    const steps = this.countAndStoreOutcome()
    let workedMs = 0

    // The queue calls this step again as long as it returns true.
    this.queue.add(() => {
      // `stop` has abandoned the count.
      if (!this.isCounting) return false

      const stepBeganAt = performance.now()
      const step = steps.next()
      workedMs += performance.now() - stepBeganAt
      if (step.done !== true) return true

      this.isCounting = false
      this.restsUntil = performance.now() + restFactor * workedMs
      return false
    })
  }

  private *countAndStoreOutcome(): Steps<void> {
    try {
      this.latest = yield* this.count()
      this.failure = undefined
    } catch (error) {
      this.failure = { error }
    }
  }

  /** Abandons the count in progress, and begins no other. */
  stop(): void {
    this.isCounting = false
    this.restsUntil = Infinity
  }
}
