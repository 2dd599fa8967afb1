import type { Clock, Milliseconds } from '../core/index.ts'
import { longestDelay } from '../platform/index.ts'

/**
 * The `Clock` of a real member: a monotonic clock with one alarm.
 *
 * A member moves its alarm very often, and nearly always to a later time. To avoid restarting a timer for each move,
 * the timer is restarted only if the alarm moves to an earlier time. A timer may therefore fire before the alarm is
 * due, and then it is simply started again.
 */
export class NodeClock implements Clock {
  private readonly onAlarm: () => void
  /** When the member wants its alarm, or undefined for no alarm. */
  private alarmAt: Milliseconds | undefined
  private timer: NodeJS.Timeout | undefined
  /** When `timer` fires, which may be before `alarmAt`. Infinity while no timer is running. */
  private timerFiresAt: Milliseconds = Infinity
  /** The call of `ringIfDue` that is scheduled after the timer has fired. */
  private pendingCheck: NodeJS.Immediate | undefined
  private keepsProcessAlive = true

  constructor(onAlarm: () => void) {
    this.onAlarm = onAlarm
  }

  now(): Milliseconds {
    return performance.now()
  }

  /** Replaces the alarm with one at the time `at`. Undefined cancels it. */
  alarm(at: Milliseconds | undefined): void {
    this.alarmAt = at
    if (at !== undefined && at < this.timerFiresAt) this.startTimer(at)
  }

  /**
   * Lets the process exit although an alarm is set. Call it before the first alarm.
   *
   * @internal
   */
  unref(): void {
    this.keepsProcessAlive = false
  }

  close(): void {
    this.alarmAt = undefined
    clearTimeout(this.timer)
    clearImmediate(this.pendingCheck)
    this.timer = undefined
    this.timerFiresAt = Infinity
  }

  private startTimer(at: Milliseconds): void {
    clearTimeout(this.timer)
    this.timerFiresAt = at
    // Round up, so that the timer does not fire a fraction of a millisecond early and have to be started again.
    const delay = Math.min(longestDelay, Math.max(1, Math.ceil(at - this.now())))
    this.timer = setTimeout(() => this.onTimer(), delay)
    if (!this.keepsProcessAlive) this.timer.unref()
  }

  private onTimer(): void {
    this.timer = undefined
    this.timerFiresAt = Infinity

    // A process that was suspended or busy wakes up with overdue timers, and with its leader's heartbeats still unread.
    // It must read those first, or it would start a needless election. `setImmediate` runs after the sockets are read.
    clearImmediate(this.pendingCheck)
    this.pendingCheck = setImmediate(() => this.ringIfDue())
  }

  private ringIfDue(): void {
    if (this.alarmAt === undefined) return

    const wasPostponed = this.alarmAt > this.now()
    if (wasPostponed) {
      this.alarm(this.alarmAt)
      return
    }

    this.alarmAt = undefined
    this.onAlarm()
  }
}
