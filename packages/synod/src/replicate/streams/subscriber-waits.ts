import { Alarm } from '../base/alarm.ts'
import type { MemberHost } from '../base/member-host.ts'

/** Lets a member's subscriptions wait for a condition. Every wait also ends with its signal, and with `end`. */
export class SubscriberWaits {
  /** Set by `end`. `why` is undefined if the member was closed normally. */
  ended: { readonly why: string | undefined } | undefined
  private readonly host: Pick<MemberHost, 'now' | 'startTimer'>
  /** One function for each wait in progress, which checks its condition. */
  private readonly checks = new Set<() => void>()
  /**
   * Runs all `checks` in a microtask after `alarm.soon()`. They must not run at once, because the member may be
   * handling an event, and must not be called meanwhile.
   */
  private readonly alarm: Alarm

  constructor(host: SubscriberWaits['host']) {
    this.host = host
    // This alarm belongs to the host and not to the member, because it must still ring after the member has stopped.
    this.alarm = new Alarm(host, () => {
      for (const check of this.checks) check()
    })
  }

  /** Must be called after every change that may fulfill a condition. */
  recheck(): void {
    if (this.checks.size > 0) this.alarm.soon()
  }

  /** Ends all waits, now and in the future. */
  end(why: string | undefined): void {
    this.ended ??= { why }
    this.recheck()
  }

  /** Waits for `delay` milliseconds, unless the signal is aborted or `end` is called first. */
  async sleep(delay: number, signal: AbortSignal | undefined): Promise<void> {
    let hasRung = false
    const cancel = this.host.startTimer(delay, () => {
      hasRung = true
      this.recheck()
    })

    await this.until(() => hasRung, signal)
    cancel()
  }

  /** Waits until the signal is aborted or `end` is called. There is no other condition to wait for. */
  untilEnd(signal: AbortSignal | undefined): Promise<void> {
    return this.until(() => false, signal)
  }

  /** Waits until the condition holds, the signal is aborted, or `end` is called. */
  async until(condition: () => boolean, signal: AbortSignal | undefined): Promise<void> {
    const isDone = (): boolean => condition() || signal?.aborted === true || this.ended !== undefined
    if (isDone()) return

    await new Promise<void>((resolve) => {
      const check = (): void => {
        if (!isDone()) return
        this.checks.delete(check)
        signal?.removeEventListener('abort', check)
        resolve()
      }
      this.checks.add(check)
      signal?.addEventListener('abort', check)
    })
  }
}
