import type { Logger } from 'synod/internal/core'
import { SideJob } from '../side-job.ts'
import type { Credentials } from './credentials.ts'

/** How often the files are checked. One check is a handful of `stat` calls. */
const checkMs = 1000
/** A check that lasts for this many intervals is reported. */
const stalledIntervals = 10

/** Checks a member's TLS files for changes. Only one check runs at a time, so files that hang occupy one thread. */
export class CredentialsPoller {
  private readonly all: readonly Credentials[]
  private readonly log: Logger
  private readonly job: SideJob
  private readonly timer: NodeJS.Timeout
  private isChecking = false
  private intervalsInCheck = 0
  private isReloadWanted = false

  constructor(all: readonly Credentials[], log: Logger) {
    this.all = all
    this.log = log
    this.job = new SideJob('the check of the certificates', log)
    this.timer = setInterval(() => this.tick(), checkMs).unref()
  }

  /** Reloads all files, whether or not they have changed. If a check is in progress, the next one does so. */
  reloadSoon(): void {
    this.isReloadWanted = true
    if (!this.isChecking) void this.check()
  }

  stop(): void {
    clearInterval(this.timer)
  }

  private tick(): void {
    if (!this.isChecking) return void this.check()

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
      for (const credentials of this.all) await credentials.check(isForced)
    } catch (error) {
      this.job.failed(error)
    }

    this.isChecking = false
  }
}
