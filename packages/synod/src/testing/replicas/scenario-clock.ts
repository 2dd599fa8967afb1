import type { World } from '../../simulator/index.ts'

type Schedule = World<never>['schedule']

export interface ScenarioTimer {
  /** `sleep` is a scenario's call of `sleep`. `alarm` is a timer that a replica has set, such as a call's timeout. */
  readonly kind: 'sleep' | 'alarm'
  /** The delay with which the timer was started, in milliseconds. */
  readonly delay: number
  /** The time on the scenario's clock at which the timer rings. */
  readonly due: number
  /** Called when the timer is due. */
  readonly ring: () => void
}

/**
 * The clock of a scenario (the test function that is passed to `simulateReplicas`), and of its replicas and their state
 * machine. It follows the simulated world's time, but can also skip ahead. Engines, links and disks stay on the world's
 * time, so a skip costs no heartbeats and causes no election.
 */
export class ScenarioClock {
  /** How far this clock is ahead of the world's. */
  skipped = 0
  /** The timers that have neither rung nor been cancelled. */
  readonly timers: Set<ScenarioTimer> = new Set()
  private readonly schedule: Schedule

  constructor(schedule: Schedule) {
    this.schedule = schedule
  }

  get now(): number {
    return this.schedule.now + this.skipped
  }

  /** Starts a timer, and returns a function that cancels it. */
  start(kind: ScenarioTimer['kind'], delay: number, ring: () => void): () => void {
    const timer = { kind, delay, due: this.now + delay, ring }
    this.timers.add(timer)
    this.ringAfter(delay, timer)
    return () => this.timers.delete(timer)
  }

  /** Jumps ahead to this time. That brings every timer closer, so each is scheduled again with its remaining delay. */
  skipTo(time: number): void {
    this.skipped += time - this.now
    for (const timer of this.timers) this.ringAfter(timer.due - time, timer)
  }

  /**
   * After a skip, a timer has several events in the schedule. The earliest rings and removes it, so the rest do
   * nothing.
   */
  private ringAfter(delay: number, timer: ScenarioTimer): void {
    this.schedule.after(delay, () => {
      if (this.timers.delete(timer)) timer.ring()
    })
  }
}
