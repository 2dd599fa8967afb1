import type { Logger, Milliseconds } from 'synod/internal/core'
import { SideJob } from '../../base/side-job.ts'

const intervalMs = 1000

/** Rounds to a tenth of a millisecond. */
export function rounded(ms: Milliseconds): number {
  return Math.round(ms * 10) / 10
}

/** Logs a warning at most once a second, with the number of suppressed occurrences. */
export class RateLimitedWarning {
  /** Catches and logs exceptions from computing the warning's fields, so that they do not fail a request. */
  readonly job: SideJob
  private readonly log: Logger
  private readonly message: string
  private quietUntil: Milliseconds = -Infinity
  /** The number of warnings that were suppressed since the last logged one. */
  private suppressed = 0
  /** The longest duration among the suppressed warnings. */
  private longest: Milliseconds = 0

  constructor(log: Logger, message: string) {
    this.log = log
    this.message = message
    this.job = new SideJob(`the warning "${message}"`, log)
  }

  /** `ms` is the duration to report, if there is one. `fields` is called only if the warning is logged. */
  warn(now: Milliseconds, ms: Milliseconds | undefined, fields: () => object): void {
    if (now < this.quietUntil) {
      this.suppressed++
      this.longest = Math.max(this.longest, ms ?? 0)
      return
    }

    const duration = ms === undefined ? {} : { ms: rounded(ms) }
    const suppressed = this.suppressed === 0 ? {} : { suppressed: this.suppressed }
    const longest = this.longest === 0 ? {} : { longest: rounded(this.longest) }
    this.log.warn(this.message, { ...duration, ...this.job.run(fields), ...suppressed, ...longest })

    this.quietUntil = now + intervalMs
    this.suppressed = 0
    this.longest = 0
  }
}
