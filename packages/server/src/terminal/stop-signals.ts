import { isatty } from 'node:tty'

/** Signals for a graceful stop. `SIGHUP` means that the terminal was closed. */
export const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

interface ServerProcess {
  /** Whether the server uses SIGHUP as a request to reload its files, and so must not stop at it. */
  readonly reloading?: boolean
  /** Detected by default. */
  readonly hasTerminal?: boolean
}

/**
 * Whether the process has a terminal. This is how a server notices that it runs under `nohup`, which redirects the
 * standard streams. `nohup` also sets SIGHUP to be ignored, but Node.js resets that at startup.
 */
function isOnTerminal(): boolean {
  // The descriptors of standard input, output and error. On macOS, `nohup` does not redirect standard input.
  const descriptors = process.platform === 'darwin' ? [1, 2] : [0, 1, 2]
  return descriptors.some((descriptor) => isatty(descriptor))
}

/**
 * Returns the signals that should stop a server. SIGHUP is among them only for a server on a terminal that does not use
 * it for reloading. Any other server must survive SIGHUP, which by default ends a process, so this function also
 * installs an empty handler for it.
 */
export function serverStopSignals({
  reloading = false,
  hasTerminal = isOnTerminal(),
}: ServerProcess = {}): readonly NodeJS.Signals[] {
  if (hasTerminal && !reloading) return stopSignals

  process.on('SIGHUP', () => undefined)
  return stopSignals.filter((signal) => signal !== 'SIGHUP')
}

/**
 * Under npm, one Ctrl-C arrives twice: from the terminal, and again when npm forwards it. So a signal that follows the
 * first within this time is ignored as an echo.
 */
const echoMs = 300

/**
 * Calls `first` at the first signal to stop, and `again` at every later one that is not an echo. The returned function
 * removes the handlers.
 */
export function onStopSignals(
  first: () => void,
  again: () => void,
  signals: readonly NodeJS.Signals[] = stopSignals,
): () => void {
  let firstSignalAt: number | undefined
  const onSignal = (): void => {
    const now = performance.now()
    if (firstSignalAt === undefined) {
      firstSignalAt = now
      first()
    } else if (now - firstSignalAt > echoMs) again()
  }

  for (const signal of signals) process.on(signal, onSignal)
  return () => {
    for (const signal of signals) process.off(signal, onSignal)
  }
}
