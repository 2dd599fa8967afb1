import { exitCodes } from '../base/exit.ts'
import { onStopSignals } from './stop-signals.ts'

/**
 * Handles Ctrl-C and the other stop signals, from its creation until `release`. The first signal calls the function
 * given to `endBy`, which should stop the current work cleanly. The second one exits the process.
 */
export class Interruption {
  /** Whether a stop signal has arrived. */
  happened = false
  private end: () => void = () => undefined
  /** Restores the default handling of signals. */
  readonly release: () => void

  constructor() {
    this.release = onStopSignals(
      () => {
        this.happened = true
        this.end()
      },
      () => process.exit(exitCodes.interrupted),
    )
  }

  /** Sets the function that stops the current work. It is called at once if Ctrl-C was already pressed. */
  endBy(end: () => void): void {
    this.end = end
    if (this.happened) end()
  }
}
