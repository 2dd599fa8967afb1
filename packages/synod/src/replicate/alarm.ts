import type { MemberHost } from './member-host.ts'

/** How long a part waits before it repeats an operation that has failed. */
export const retryMs = 50

/**
 * Runs the work of one part of a replica, such as the proposer, outside any call into the member: as soon as possible,
 * or at a given time. Requests that overlap run the work once.
 */
export class Alarm {
  private readonly host: Pick<MemberHost, 'now' | 'startTimer'>
  private readonly work: () => void
  private isScheduled = false
  /** The time for which the timer is set. Infinity if there is no timer. */
  private due = Infinity
  private cancelTimer: (() => void) | undefined

  constructor(host: Alarm['host'], work: () => void) {
    this.host = host
    this.work = work
  }

  /** Runs the work once the current call into the member has returned. */
  readonly soon = (): void => {
    if (this.isScheduled) return
    this.isScheduled = true
    queueMicrotask(this.runScheduled)
  }

  private readonly runScheduled = (): void => {
    this.isScheduled = false
    this.work()
  }

  /** Runs the work at this time. Only the earliest is kept, so the work must set the alarm again for any later one. */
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
