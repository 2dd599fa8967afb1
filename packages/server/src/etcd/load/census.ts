import type { Steps } from 'synod/internal/store'
import type { StepQueue } from '../step-queue.ts'

/** A result is reused for this many times as long as it took, so that counting takes at most 1 % of the time. */
const restFactor = 100

/**
 * A long count for the load report, such as that of all stored keys. It runs in short steps, and all calls share it:
 * each calls `refresh`, waits while `isCounting`, and then reads `latest` or `failure`.
 */
export class Census<Result> {
  /** The result of the last count that has finished. */
  latest: Result | undefined
  /** Set if the last count threw an exception. */
  failure: { readonly error: unknown } | undefined
  isCounting = false
  private readonly queue: StepQueue
  private readonly count: () => Steps<Result>
  /** No new count begins before this time. */
  private restsUntil = 0

  constructor(queue: StepQueue, count: () => Steps<Result>) {
    this.queue = queue
    this.count = count
  }

  /** Begins a new count, unless the last one is recent enough. */
  refresh(): void {
    if (this.isCounting || performance.now() < this.restsUntil) return
    this.isCounting = true

    const steps = this.countOrFail()
    let spent = 0

    // The queue calls this step again as long as it returns true.
    this.queue.add(() => {
      // `stop` has abandoned the count.
      if (!this.isCounting) return false

      const began = performance.now()
      const step = steps.next()
      spent += performance.now() - began
      if (step.done !== true) return true

      this.isCounting = false
      this.restsUntil = performance.now() + restFactor * spent
      return false
    })
  }

  private *countOrFail(): Steps<void> {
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
