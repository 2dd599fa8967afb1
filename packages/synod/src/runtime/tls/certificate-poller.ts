import type { Logger } from '../../core/index.ts'

interface Reloadable {
  /** Reloads the files if they have changed, or if the check `isForced`. */
  check(isForced: boolean): Promise<void>
}

/** How often the files are checked. One check is a handful of `stat` calls. */
const checkMs = 1000
/** If one check lasts for this many intervals of `checkMs`, the files' mount seems to hang, and an error is logged. */
const stalledIntervals = 10

/**
 * Checks TLS files for changes, from its creation until `stop`. Only one check runs at a time, so files on a mount that
 * hangs occupy only one thread of libuv's pool.
 */
export class CertificatePoller {
  private readonly credentialsList: readonly Reloadable[]
  private readonly log: Logger
  private readonly failed: (error: unknown) => void
  private readonly timer: NodeJS.Timeout
  private isChecking = false
  /** How often the timer has fired during the check in progress. */
  private intervalsInCheck = 0
  private isReloadWanted = false

  /** `failed` receives the unexpected errors of a check. */
  constructor(credentialsList: readonly Reloadable[], log: Logger, failed: (error: unknown) => void) {
    this.credentialsList = credentialsList
    this.log = log
    this.failed = failed
    this.timer = setInterval(() => this.tick(), checkMs).unref()
  }

  /** Reloads all files, whether or not they have changed: at once, or with the next check if one is in progress. */
  reloadSoon(): void {
    this.isReloadWanted = true
    if (!this.isChecking) void this.check()
  }

  stop(): void {
    clearInterval(this.timer)
  }

  private tick(): void {
    if (!this.isChecking) {
      void this.check()
      return
    }

    this.intervalsInCheck++
    if (this.intervalsInCheck === stalledIntervals)
      this.log.error('the certificate files do not respond, so the old ones stay in effect: check their mount')
  }

  private async check(): Promise<void> {
    const isForced = this.isReloadWanted
    this.isReloadWanted = false
    this.isChecking = true
    this.intervalsInCheck = 0

    try {
      for (const credentials of this.credentialsList) await credentials.check(isForced)
    } catch (error) {
      this.failed(error)
    }

    this.isChecking = false
  }
}
