import type { Milliseconds } from 'synod/internal/core'
import type { Participant } from './exercise.ts'

/** The machine of one node in an exercise's script: the student's process, a virtual clock with timers, and a disk. */
export class ScriptedMachine {
  /** Undefined while the node is down. */
  process: Participant | undefined
  /** Each machine has its own clock, so that a script can let time pass at only some of them. */
  now: Milliseconds = 0
  /** The records that the node has persisted. They outlive a crash. */
  readonly disk: unknown[] = []
  /** When each timer fires, by its name. */
  private readonly deadlines = new Map<string, Milliseconds>()

  crash(): void {
    this.process = undefined
    this.deadlines.clear()
  }

  setTimer(timer: string, delay: Milliseconds): void {
    // A timer takes at least 1 ms. Otherwise one that keeps setting itself would stop the time from passing.
    this.deadlines.set(timer, this.now + Math.max(1, delay))
  }

  clearTimer(timer: string): void {
    this.deadlines.delete(timer)
  }

  /** Returns Infinity if no timer is set. */
  untilNextTimer(): Milliseconds {
    return Math.min(...this.deadlines.values()) - this.now
  }

  /** Removes each timer that is due, and passes its name to `fire`. */
  fireDueTimers(fire: (timer: string) => void): void {
    for (const [timer, at] of this.deadlines) {
      if (at > this.now) continue

      this.deadlines.delete(timer)
      fire(timer)
    }
  }
}
