import type { Clock, Milliseconds } from '../../core/index.ts'
import type { Schedule } from '../plan/schedule.ts'

/**
 * A machine's monotonic clock. It can start at any value, drift, and jump forward as after a suspend, but never goes
 * back.
 */
export class VirtualClock implements Clock {
  private readonly schedule: Schedule
  private readonly onAlarm: () => void
  private rate = 1
  /** At world time `since`, this clock showed `shown`. */
  private since: Milliseconds = 0
  private shown: Milliseconds
  /** The alarm, in this clock's time. */
  private wanted: Milliseconds | undefined
  /** The world time of the next wake-up. `wakings` numbers the wake-ups, so that superseded ones are ignored. */
  private waking: Milliseconds = Infinity
  private wakings = 0
  private computesUntil: Milliseconds = 0

  /** `skew` is the clock's initial reading. `onAlarm` is called when the alarm is due. */
  constructor(schedule: Schedule, skew: Milliseconds, onAlarm: () => void) {
    this.schedule = schedule
    this.shown = skew
    this.onAlarm = onAlarm
  }

  /** The world time that the machine has reached. It is ahead of the schedule during an event that takes time. */
  get worldTime(): Milliseconds {
    return Math.max(this.schedule.now, this.computesUntil)
  }

  /** Lets time pass within the current event. The caller must delay the machine's next event until `worldTime`. */
  spend(time: Milliseconds): void {
    this.computesUntil = this.worldTime + time
  }

  now(): Milliseconds {
    return this.shown + (this.worldTime - this.since) * this.rate
  }

  alarm(at: Milliseconds | undefined): void {
    this.wanted = at
    if (at === undefined) return
    const when = this.worldTime + Math.max(0, at - this.now()) / this.rate
    // An earlier wake-up checks the alarm again, so postponing the alarm at every message costs nothing.
    if (when >= this.waking) return
    this.waking = when
    const waking = ++this.wakings
    this.schedule.at(when, () => {
      if (waking === this.wakings) this.wake()
    })
  }

  /** Sets how many of this clock's milliseconds pass in one of the world's. */
  drift(rate: number): void {
    this.rebase(this.now())
    this.rate = rate
    this.reconsider()
  }

  /** The clock jumps ahead. */
  jump(by: Milliseconds): void {
    this.rebase(this.now() + by)
    this.reconsider()
  }

  /** Cancels the alarm when the process ends. */
  disarm(): void {
    this.wanted = undefined
  }

  private rebase(shown: Milliseconds): void {
    this.since = this.worldTime
    this.shown = shown
  }

  private reconsider(): void {
    this.waking = Infinity
    this.alarm(this.wanted)
  }

  private wake(): void {
    this.waking = Infinity
    const { wanted } = this
    if (wanted === undefined) return
    const early = wanted - this.now()
    // Ignores rounding errors.
    if (early > 1e-6) return this.alarm(wanted)
    if (early > 0) this.rebase(wanted)
    this.wanted = undefined
    this.onAlarm()
  }
}
