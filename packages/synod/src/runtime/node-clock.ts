import type { Clock, Milliseconds } from '../core/index.ts'
import { longestDelay } from '../platform/index.ts'

/**
 * The `Clock` port of a real member: a monotonic clock with one alarm. Members move their alarm very often, nearly
 * always to a later time. The running timer is then left alone, and checks the wanted time when it fires.
 */
export class NodeClock implements Clock {
  private readonly onAlarm: () => void
  /** When the member wants its alarm, or undefined for no alarm. */
  private alarmAt: Milliseconds | undefined
  private timer: NodeJS.Timeout | undefined
  /** When `timer` fires, which may be before `alarmAt`. Infinity while no timer is running. */
  private timerFiresAt: Milliseconds = Infinity
  private pendingAlarm: NodeJS.Immediate | undefined

  constructor(onAlarm: () => void) {
    this.onAlarm = onAlarm
  }

  now(): Milliseconds {
    return performance.now()
  }

  /** Replaces the alarm with one at the time `at`. Undefined cancels it. */
  alarm(at: Milliseconds | undefined): void {
    this.alarmAt = at
    if (at !== undefined && at < this.timerFiresAt) this.arm(at)
  }

  close(): void {
    this.alarmAt = undefined
    clearTimeout(this.timer)
    clearImmediate(this.pendingAlarm)
    this.timer = undefined
    this.timerFiresAt = Infinity
  }

  private arm(at: Milliseconds): void {
    clearTimeout(this.timer)
    this.timerFiresAt = at
    // Round up, so that a timer never has to be armed again for a fraction of a millisecond.
    const delay = Math.min(longestDelay, Math.max(1, Math.ceil(at - this.now())))
    this.timer = setTimeout(() => this.fired(), delay)
  }

  /**
   * Fires the alarm only after the sockets were read once. A process that was suspended or busy finds its timers
   * overdue and its leader's heartbeats unread, and must not start an election before it has read them.
   */
  private fired(): void {
    this.timer = undefined
    this.timerFiresAt = Infinity

    clearImmediate(this.pendingAlarm)
    this.pendingAlarm = setImmediate(() => {
      if (this.alarmAt === undefined) return
      // The alarm has been moved to a later time since the timer was started.
      if (this.alarmAt > this.now()) {
        this.alarm(this.alarmAt)
        return
      }

      this.alarmAt = undefined
      this.onAlarm()
    })
  }
}
