import { present } from 'synod/internal/core'

/**
 * The time of the thread that holds the leases, as far as the thread that renews them knows it. On Bun and Deno, each
 * thread's `process.hrtime` has its own origin, so only durations mean the same in both.
 *
 * The estimate lags by the time that the quickest message took. It is never ahead, so a lease never seems to last longer
 * than it does.
 */
export class HolderTime {
  /** The holder's clock is at least this many nanoseconds ahead of this thread's. */
  private offset: bigint | undefined

  /** Records a reading of the holder's clock, which has just arrived in a message. */
  observe(reading: bigint): void {
    const offset = reading - process.hrtime.bigint()
    if (this.offset === undefined || offset > this.offset) this.offset = offset
  }

  /** Returns a time, in nanoseconds, that the holder's clock has certainly reached. */
  now(): bigint {
    return process.hrtime.bigint() + present(this.offset, "the holder's time is reported before its first lease")
  }
}
