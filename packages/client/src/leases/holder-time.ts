import { present } from 'synod/internal/core'

/**
 * Lets the worker thread that renews leases estimate the clock of the holder, which is the thread that uses them. On
 * Bun and Deno, each thread's `process.hrtime` has its own origin, so only durations mean the same in both.
 *
 * The holder sends readings of its clock in messages. A reading is slightly old when it arrives, so the estimate is
 * behind the holder's clock by the delay of the quickest message. That errs on the safe side: a lease's TTL is counted
 * from the estimated time of a renewal, so the lease seems to end a little early, and never late.
 */
export class HolderTime {
  /**
   * The holder's clock is at least this many nanoseconds ahead of this thread's. Undefined before the first reading.
   */
  private offset: bigint | undefined

  /** Records a reading of the holder's clock, which has just arrived in a message. */
  observe(reading: bigint): void {
    const offset = reading - process.hrtime.bigint()
    // A delay makes the offset look smaller than it is, so the largest one is the most accurate.
    if (this.offset === undefined || offset > this.offset) this.offset = offset
  }

  /** Returns a time, in nanoseconds, that the holder's clock has certainly reached. */
  now(): bigint {
    return process.hrtime.bigint() + present(this.offset, "the holder's time is reported before its first lease")
  }
}
