import { setImmediate as nextTick } from 'node:timers/promises'
import type { ApplyControl, Index } from '../../core/index.ts'
import type { ReplicatedMachine } from '../../machine/index.ts'

/** The player yields to the event loop after this long. */
const timeSliceMs = 15

/** Applies log entries to a machine that no member runs. The event loop runs between its time slices. */
export class EntryPlayer implements ApplyControl {
  private readonly machine: ReplicatedMachine
  private readonly beforePause: () => void
  /** No time slice has begun at first. One begins after each pause. */
  private sliceEndsAt = 0

  /** `beforePause` may throw to end the replay, and must do so if the machine would wait forever. */
  constructor(machine: ReplicatedMachine, beforePause: () => void) {
    this.machine = machine
    this.beforePause = beforePause
  }

  async apply(index: Index, bytes: Uint8Array): Promise<void> {
    // `applyInSteps` takes the entry's first step, and `proceed` each further one. Both return true if more remain.
    const noWaitingCallers = undefined
    let isUnfinished = this.machine.applyInSteps(index, bytes, noWaitingCallers, this)

    // Pause if the machine has stopped within the entry, or if the entry has used up the time slice.
    while (isUnfinished || this.isSliceOver) {
      this.beforePause()
      await nextTick()
      this.sliceEndsAt = performance.now() + timeSliceMs
      if (isUnfinished) isUnfinished = this.machine.proceed(this)
    }
  }

  /** Tells the machine when to pause within a long entry. */
  get isSliceOver(): boolean {
    return performance.now() >= this.sliceEndsAt
  }

  /**
   * The machine calls this when it must wait, and calls the returned function to be resumed. The player retries in
   * every tick anyway, so that function does nothing.
   */
  block(): () => void {
    return () => undefined
  }
}
