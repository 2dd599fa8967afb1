import { present } from 'synod/internal/core'

/**
 * Lets the worker thread that renews leases estimate the clock of the holder, which is the thread that uses them. On
 * Bun and Deno, each thread's `process.hrtime` has its own origin, so only durations mean the same in both.
 *
 * The holder sends readings of its clock in messages. The estimate lags by the time that the quickest of them took. It
 * is never ahead, so a lease never seems to last longer than it does.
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
