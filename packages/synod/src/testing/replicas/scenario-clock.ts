import type { World } from '../../simulator/index.ts'

type Schedule = World<never>['schedule']

export interface ScenarioTimer {
  /** A scenario's call of `sleep`, or an alarm of a replica. */
  readonly kind: 'sleep' | 'alarm'
  readonly delay: number
  readonly due: number
  /** Called when the timer is due. */
  readonly ring: () => void
}

/**
 * The time that a `simulateReplicas` scenario, its state machine and its replicas see. It follows the simulated world's
 * time, but can also skip ahead. Engines, links and disks do not notice a skip, so it costs no heartbeats and causes no
 * election.
 */
export class ScenarioClock {
  /** How far this clock is ahead of the world's. */
  skipped = 0
  readonly timers: Set<ScenarioTimer> = new Set()
  private readonly schedule: Schedule

  constructor(schedule: Schedule) {
    this.schedule = schedule
  }

  get now(): number {
    return this.schedule.now + this.skipped
  }

  /** Returns a function that cancels the timer. */
  start(kind: ScenarioTimer['kind'], delay: number, ring: () => void): () => void {
    const timer = { kind, delay, due: this.now + delay, ring }
    this.timers.add(timer)
    this.ringAfter(delay, timer)
    return () => this.timers.delete(timer)
  }

  /** Jumps ahead to this time. */
  skipTo(time: number): void {
    this.skipped += time - this.now
    for (const timer of this.timers) this.ringAfter(timer.due - time, timer)
  }

  /** A skip schedules each timer again, and only the earliest event rings it. */
  private ringAfter(delay: number, timer: ScenarioTimer): void {
    this.schedule.after(delay, () => {
      if (this.timers.delete(timer)) timer.ring()
    })
  }
}
