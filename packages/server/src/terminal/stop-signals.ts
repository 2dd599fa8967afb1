import { isatty } from 'node:tty'

/** Signals for a graceful stop. `SIGHUP` means that the terminal was closed. */
export const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const

interface ServerProcess {
  /** Whether the server reloads at SIGHUP even if it has a terminal. */
  readonly reloading?: boolean
  readonly hasTerminal?: boolean
}

/**
 * Whether the process has a terminal. Under `nohup` it has none, which is the only way to detect that: `nohup` also
 * makes a process ignore SIGHUP, but Node.js undoes that.
 */
function isOnTerminal(): boolean {
  // On macOS, `nohup` leaves standard input at the terminal.
  const descriptors = process.platform === 'darwin' ? [1, 2] : [0, 1, 2]
  return descriptors.some((descriptor) => isatty(descriptor))
}

/**
 * Returns the signals that stop a server. SIGHUP does so only on a terminal, and only if the server does not reload at
 * it. Otherwise this also installs an empty handler, because SIGHUP would end the process by default.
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
 * A terminal sends Ctrl-C to both npm and its children, and npm forwards it. Two signals within this time count as one.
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
