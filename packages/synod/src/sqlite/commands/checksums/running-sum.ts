/**
 * Members compare checksums of their SQLite databases, to notice if they diverge. The main checksum covers the user's
 * rows. A second one, the _running sum_, covers what that misses, such as virtual tables. It is an unsigned 32-bit
 * integer, or null if it is unknown.
 *
 * A database connection adds up only the changes since it was opened. That is the _connection's part_, and this class
 * adds what came before. If the database was saved with the sum 70, and the connection's part is now 5, the running sum
 * is 75.
 */
export class RunningSum {
  /** What has to be added to the connection's part. Null if the running sum is unknown. */
  private base: number | null

  /** `saved` is the sum with which the database was saved, before the connection was opened. */
  constructor(saved: number | null) {
    this.base = saved
  }

  get isUnknown(): boolean {
    return this.base === null
  }

  /** Returns the sum. If the connection has missed a change, its part is null, and the sum is unknown until a reset. */
  read(connectionPart: number | null): number | null {
    if (connectionPart !== null && this.base !== null) return (this.base + connectionPart) >>> 0

    this.base = null
    return null
  }

  /**
   * Makes the sum 0, by cancelling what the connection has added up so far. All members do this at the same point in
   * the log, so their sums can be compared again.
   */
  reset(connectionPart: number | null): void {
    this.base = connectionPart === null ? null : -connectionPart
  }
}
