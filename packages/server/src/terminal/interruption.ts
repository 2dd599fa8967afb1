import { exitCodes } from '../base/exit.ts'
import { onStopSignals } from './stop-signals.ts'

/** Handles Ctrl-C. The first one stops the current work cleanly, and the second one exits the process. */
export class Interruption {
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
