import { messageOf } from '../../core/index.ts'
import type { ArchiveParts } from './parts.ts'

/** The pause after a failure doubles from the first value up to `retryMsMax`. */
const retryMsMin = 250
/** A failure that lasts is logged again after this long. */
const warnEveryMs = 60_000
/** `reportIfStalled` reports an attempt that has run for this long. */
const stalledAfterMs = 30_000

/**
 * One of the uploader's activities. It runs at most once at a time, turns a failure into a `problem`, and says when the
 * next attempt may begin.
 */
export class Task {
  /** Resolves when the attempt in progress has ended. It never rejects. */
  running: Promise<void> | undefined
  /** Why the last attempt has failed, or that the current one has stalled. */
  problem: string | undefined
  failures = 0
  /** No attempt should begin before this time on the monotonic clock. */
  retryAt: number = -Infinity
  private readonly parts: Pick<ArchiveParts, 'host' | 'log' | 'store'>
  /** Completes "the archive cannot". */
  private readonly activity: string
  private readonly retryMsMax: number
  private readonly ended: () => void
  private controller: AbortController | undefined
  private startedAt = 0
  private retryMs = retryMsMin
  private warnedAt = -Infinity

  constructor(parts: Task['parts'], activity: string, retryMsMax: number, ended: () => void) {
    this.parts = parts
    this.activity = activity
    this.retryMsMax = retryMsMax
    this.ended = ended
  }

  /** Begins an attempt unless one is in progress. Returns `running`. */
  async start(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    this.running ??= this.attempt(work).finally(() => {
      this.running = undefined
      this.ended()
    })
    return this.running
  }

  /** Ends the attempt in progress. That does not count as a failure. */
  abort(): void {
    this.controller?.abort()
  }

  /** A call to a network mount that hangs never fails, so nothing else would report it. */
  reportIfStalled(): void {
    if (this.running === undefined || this.parts.host.now() - this.startedAt < stalledAfterMs) return

    const reason = `an attempt has not ended after ${stalledAfterMs / 1000} s. Check that the store responds`
    this.report(reason, 'still waiting')
  }

  /** Forgets a failure, because its work is no longer this member's. */
  reset(): void {
    this.problem = undefined
    this.retryAt = -Infinity
    this.retryMs = retryMsMin
    this.warnedAt = -Infinity
  }

  private async attempt(work: (signal: AbortSignal) => Promise<void>): Promise<void> {
    const { host, log, store } = this.parts
    this.startedAt = host.now()
    this.controller = new AbortController()
    const { signal } = this.controller

    try {
      await work(signal)
      if (this.problem !== undefined) log.info(`the archive can ${this.activity} again`, { url: store.url })
      this.reset()
    } catch (error) {
      if (!signal.aborted) this.failed(error)
    }
  }

  private failed(error: unknown): void {
    this.failures++
    this.retryAt = this.parts.host.now() + this.retryMs
    this.retryMs = Math.min(2 * this.retryMs, this.retryMsMax)
    this.report(messageOf(error), 'will retry')
  }

  private report(reason: string, nextStep: string): void {
    const { host, log, store } = this.parts
    const now = host.now()
    this.problem = `cannot ${this.activity}: ${reason}`

    if (now - this.warnedAt < warnEveryMs) return
    this.warnedAt = now
    log.warn(`the archive cannot ${this.activity}: ${nextStep}`, { url: store.url, error: reason })
  }
}
