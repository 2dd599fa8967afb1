import type { Logger } from 'synod/internal/core'

/** After an error has been logged, further ones are only counted for this long. */
const quietMs = 10_000

/**
 * Work that only observes a member, such as auditing or sampling. It changes no replicated state, so an exception in it
 * is logged, and neither fails a request nor stops the member.
 */
export class SideJob {
  /** The number of exceptions so far, whether or not they were logged. */
  failures = 0
  private readonly name: string
  private readonly log: Logger
  private quietUntil = -Infinity

  /** `name` appears in the log, as in "internal error in the audit log". */
  constructor(name: string, log: Logger) {
    this.name = name
    this.log = log
  }

  /** Returns undefined if `work` throws. */
  run<Result>(work: () => Result): Result | undefined {
    try {
      return work()
    } catch (error) {
      this.failed(error)
      return undefined
    }
  }

  /** Records an exception. Logs at most one in ten seconds, together with the number of failures so far. */
  failed(error: unknown): void {
    this.failures++
    const now = performance.now()
    if (now < this.quietUntil) return

    this.quietUntil = now + quietMs
    const fields = { error, failures: this.failures }
    this.log.error(`internal error in ${this.name}: the member keeps serving. Please report this bug`, fields)
  }
}
