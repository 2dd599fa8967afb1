import type { Clock, Milliseconds, RunSteps } from '../../core/index.ts'
import { sliceMs } from '../base/apply-time.ts'
import type { Timers } from '../base/timers.ts'

/**
 * Runs long startup work, such as reading the journal, in short time slices. The member may share its event loop with
 * an application, which must get to run in between.
 *
 * The work is a generator that yields wherever it may be interrupted. When a slice is over, this class sets the timer
 * `startup` without delay. That timer needs no handler, because the member calls `resume` whenever a timer is due.
 */
export class StartupSlices {
  private readonly clock: Pick<Clock, 'now'>
  private readonly timers: Timers
  /** Continues the interrupted work, if there is any. */
  private continueWork: (() => void) | undefined

  constructor(clock: Pick<Clock, 'now'>, timers: Timers) {
    this.clock = clock
    this.timers = timers
  }

  /** Runs the first slice of the generator `steps`. When the generator ends, `done` receives its result. */
  readonly run: RunSteps = (steps, done) => {
    const sliceStart = this.clock.now()
    do {
      const step = steps.next()
      if (step.done === true) return done(step.value)
    } while (!this.isOver(sliceStart))

    this.continueWork = () => this.run(steps, done)
    this.timers.set('startup', 0)
  }

  /** Runs the next slice. Returns false if no work was interrupted. */
  resume(): boolean {
    const { continueWork } = this
    if (continueWork === undefined) return false

    this.continueWork = undefined
    this.timers.clear('startup')
    continueWork()
    // The clock's single alarm has just gone off, so set it again for the next timer.
    this.timers.rearm()
    return true
  }

  /** Whether a slice that began at this time is used up. */
  isOver(sliceStart: Milliseconds): boolean {
    return this.clock.now() - sliceStart >= sliceMs
  }
}
