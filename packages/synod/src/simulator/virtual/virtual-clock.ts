import type { Clock, Milliseconds } from '../../core/index.ts'
import type { Schedule } from '../plan/schedule.ts'

const roundingErrorMax: Milliseconds = 1e-6

/**
 * A simulated machine's monotonic clock, with one alarm. It can start at any value, drift, and jump forward as after a
 * suspend, but never goes back. "World time" is the true time of the simulation, from which its readings derive.
 */
export class VirtualClock implements Clock {
  private readonly schedule: Schedule
  private readonly onAlarm: () => void
  private rate = 1
  /** At `baseWorldTime`, this clock showed `baseReading`. It has run at `rate` since. */
  private baseWorldTime: Milliseconds = 0
  private baseReading: Milliseconds
  /** The alarm, in this clock's time. */
  private alarmAt: Milliseconds | undefined
  /** The world time of the next wake-up. `wakeUps` numbers the wake-ups, so that superseded ones are ignored. */
  private nextWakeUp: Milliseconds = Infinity
  private wakeUps = 0
  /** The world time until which the machine is busy with its current event. */
  private computesUntil: Milliseconds = 0

  /** `skew` is the clock's initial reading. `onAlarm` is called when the alarm is due. */
  constructor(schedule: Schedule, skew: Milliseconds, onAlarm: () => void) {
    this.schedule = schedule
    this.baseReading = skew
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
    return this.baseReading + (this.worldTime - this.baseWorldTime) * this.rate
  }

  /** Sets the alarm for a reading of this clock, or cancels it if `at` is undefined. */
  alarm(at: Milliseconds | undefined): void {
    this.alarmAt = at
    if (at === undefined) return

    const worldTimeDue = this.worldTime + Math.max(0, at - this.now()) / this.rate
    // An earlier wake-up checks the alarm again, so postponing the alarm at every message costs nothing.
    if (worldTimeDue >= this.nextWakeUp) return

    this.nextWakeUp = worldTimeDue
    const wakeUp = ++this.wakeUps
    this.schedule.at(worldTimeDue, () => {
      if (wakeUp === this.wakeUps) this.wake()
    })
  }

  /** Sets how many of this clock's milliseconds pass in one of the world's. */
  drift(rate: number): void {
    this.rebase(this.now())
    this.rate = rate
    this.rescheduleAlarm()
  }

  /** The clock jumps ahead. */
  jump(by: Milliseconds): void {
    this.rebase(this.now() + by)
    this.rescheduleAlarm()
  }

  /** Cancels the alarm when the process ends. */
  disarm(): void {
    this.alarmAt = undefined
  }

  private rebase(baseReading: Milliseconds): void {
    this.baseWorldTime = this.worldTime
    this.baseReading = baseReading
  }

  private rescheduleAlarm(): void {
    this.nextWakeUp = Infinity
    this.alarm(this.alarmAt)
  }

  /** Handles a wake-up. The alarm may have been cancelled or postponed since the wake-up was scheduled. */
  private wake(): void {
    this.nextWakeUp = Infinity
    const { alarmAt } = this
    if (alarmAt === undefined) return

    const remaining = alarmAt - this.now()
    if (remaining > roundingErrorMax) {
      this.alarm(alarmAt)
      return
    }

    // The clock must not read less than the alarm's time when the alarm fires.
    if (remaining > 0) this.rebase(alarmAt)
    this.alarmAt = undefined
    this.onAlarm()
  }
}
