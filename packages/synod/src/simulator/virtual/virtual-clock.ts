import type { Clock, Milliseconds } from '../../core/index.ts'
import type { Schedule } from '../plan/schedule.ts'

const roundingErrorMax: Milliseconds = 1e-6

/**
 * A simulated machine's monotonic clock, with one alarm. The clock can start at any value, drift, and jump forward as
 * after a suspend, but it never goes back.
 *
 * There are two kinds of time here. _World time_ is the true time of the simulation. A _reading_ is what this clock
 * shows. The alarm is set for a reading, and is implemented by a _wake-up_: an event in the world's schedule that
 * checks whether the alarm is due. A wake-up that comes too early schedules another.
 */
export class VirtualClock implements Clock {
  private readonly schedule: Schedule
  private readonly onAlarm: () => void
  /** How many of this clock's milliseconds pass in one of the world's. */
  private rate = 1
  /** At `baseWorldTime`, this clock showed `baseReading`. It has run at `rate` since. */
  private baseWorldTime: Milliseconds = 0
  private baseReading: Milliseconds
  /** The reading at which the alarm is due, if it is set. */
  private alarmAt: Milliseconds | undefined
  /** The world time of the next wake-up, or Infinity if none is pending. */
  private nextWakeUp: Milliseconds = Infinity
  /** Wake-ups are numbered, and all but the latest one do nothing when their time comes. */
  private latestWakeUpId = 0
  /** The world time until which the machine is busy with its current event. */
  private busyUntil: Milliseconds = 0

  /** `skew` is the clock's initial reading. `onAlarm` is called when the alarm is due. */
  constructor(schedule: Schedule, skew: Milliseconds, onAlarm: () => void) {
    this.schedule = schedule
    this.baseReading = skew
    this.onAlarm = onAlarm
  }

  /** The world time that the machine has reached. It is ahead of the schedule during an event that takes time. */
  get worldTime(): Milliseconds {
    return Math.max(this.schedule.now, this.busyUntil)
  }

  /** Lets time pass within the current event. The caller must delay the machine's next event until `worldTime`. */
  spend(time: Milliseconds): void {
    this.busyUntil = this.worldTime + time
  }

  now(): Milliseconds {
    return this.baseReading + (this.worldTime - this.baseWorldTime) * this.rate
  }

  /** Sets the alarm for a reading of this clock, or cancels it if `at` is undefined. */
  alarm(at: Milliseconds | undefined): void {
    this.alarmAt = at
    if (at === undefined) return

    const worldTimeDue = this.worldTime + Math.max(0, at - this.now()) / this.rate
    // If a wake-up is already pending for an earlier time, it will look at the alarm again. A process may postpone its
    // alarm at every message, and this way that adds no event to the schedule.
    if (worldTimeDue >= this.nextWakeUp) return

    this.nextWakeUp = worldTimeDue
    const wakeUpId = ++this.latestWakeUpId
    this.schedule.at(worldTimeDue, () => {
      if (wakeUpId === this.latestWakeUpId) this.wake()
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

  /** Makes the clock show `baseReading` now, and run on from there. */
  private rebase(baseReading: Milliseconds): void {
    this.baseWorldTime = this.worldTime
    this.baseReading = baseReading
  }

  /** Replaces the pending wake-up, whose time is wrong after a jump or a change of rate. */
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

    // Rounding may have left the clock a tiny bit short. It must not read less than the alarm's time when that fires.
    if (remaining > 0) this.rebase(alarmAt)
    this.alarmAt = undefined
    this.onAlarm()
  }
}
