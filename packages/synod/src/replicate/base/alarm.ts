import type { MemberHost } from './member-host.ts'

/** The usual delay to set on an alarm before an operation that has failed is tried again. */
export const retryMs = 50

/**
 * Runs one function, `work`, at a later moment. A member must not be called while it is handling an event, so code that
 * the member calls back uses an alarm to put off its work.
 *
 * There are two independent ways to set it: `soon` uses a microtask, and `at` and `after` use a timer. Setting it
 * several times in the same way runs the work once.
 */
export class Alarm {
  private readonly host: Pick<MemberHost, 'now' | 'startTimer'>
  private readonly work: () => void
  private isMicrotaskQueued = false
  /** The time for which the timer is set. Infinity if there is no timer. */
  private due = Infinity
  private cancelTimer: (() => void) | undefined

  constructor(host: Alarm['host'], work: () => void) {
    this.host = host
    this.work = work
  }

  /** Runs the work as soon as the current synchronous code has returned. */
  readonly soon = (): void => {
    if (this.isMicrotaskQueued) return
    this.isMicrotaskQueued = true
    queueMicrotask(this.runMicrotask)
  }

  private readonly runMicrotask = (): void => {
    this.isMicrotaskQueued = false
    this.work()
  }

  /**
   * Runs the work at this time on the host's clock. The alarm keeps only the earliest time that it was given, so the
   * work must set it again for any later one.
   */
  at(time: number): void {
    if (time >= this.due) return

    this.cancelTimer?.()
    this.due = time
    const delay = Math.max(0, Math.ceil(time - this.host.now()))
    this.cancelTimer = this.host.startTimer(delay, this.ring)
  }

  after(delay: number): void {
    this.at(this.host.now() + delay)
  }

  private readonly ring = (): void => {
    const { due } = this
    this.due = Infinity
    this.cancelTimer = undefined

    // A timer may fire slightly before the clock shows its time.
    if (this.host.now() < due) this.at(due)
    else this.work()
  }
}
