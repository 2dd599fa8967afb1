const firstRetryMs = 60_000

/**
 * Decides when the next backup is due. After a success, that is one interval after the backup began. After a failure,
 * the wait starts at a minute and doubles each time, up to the interval. Times are in milliseconds since the epoch.
 */
export class BackupSchedule {
  private readonly intervalMs: number
  /** The next backup is due `waitMs` after the time `since`. */
  private since = 0
  private waitMs = 0
  /** How long to wait if the next attempt fails. */
  private retryMs = firstRetryMs
  /** False until the first call of `resume`, `succeeded` or `failed`. */
  isKnown = false

  constructor(intervalMs: number) {
    this.intervalMs = intervalMs
  }

  get dueAt(): number {
    return this.since + this.waitMs
  }

  isDue(now: number): boolean {
    // If the clock was set back, the wait could become very long, so a backup is due at once.
    const wasClockSetBack = now < this.since
    return wasClockSetBack || now >= this.dueAt
  }

  /** Continues after a restart, from the time of the newest backup. If there is none (0), one is due at once. */
  resume(lastSuccess: number): void {
    this.wait(lastSuccess, lastSuccess === 0 ? 0 : this.intervalMs)
  }

  succeeded(began: number): void {
    this.wait(began, this.intervalMs)
    this.retryMs = firstRetryMs
  }

  /** Returns the wait before the next attempt. */
  failed(now: number): number {
    this.wait(now, Math.min(this.retryMs, this.intervalMs))
    this.retryMs = 2 * this.waitMs
    return this.waitMs
  }

  private wait(since: number, waitMs: number): void {
    this.isKnown = true
    this.since = since
    this.waitMs = waitMs
  }
}
