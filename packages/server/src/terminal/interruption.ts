import { exitCodes } from '../base/exit.ts'
import { onStopSignals } from './stop-signals.ts'

/**
 * Handles Ctrl-C and the other stop signals, from its creation until `release`. The first signal calls the function
 * given to `endBy`, which should stop the current work cleanly. The second one exits the process.
 */
export class Interruption {
  /** Whether a stop signal has arrived. */
  happened = false
  private stopWork: () => void = () => undefined
  /** Restores the default handling of signals. */
  readonly release: () => void

  constructor() {
    const onFirstSignal = (): void => {
      this.happened = true
      this.stopWork()
    }
    const onLaterSignal = (): void => process.exit(exitCodes.interrupted)
    this.release = onStopSignals(onFirstSignal, onLaterSignal)
  }

  /** Sets the function that stops the current work. It is called at once if Ctrl-C was already pressed. */
  endBy(stopWork: () => void): void {
    this.stopWork = stopWork
    if (this.happened) stopWork()
  }
}
