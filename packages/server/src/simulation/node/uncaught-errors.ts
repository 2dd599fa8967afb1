import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { eventsOf } from './process-events.ts'
import { replace } from './redirect.ts'

// What happens to an error that a simulated process does not catch. A user process, which the test's main function (the
// scenario) has started with `world.process`, may handle it as in Node.js. Otherwise the simulation fails.

/**
 * Node.js reports an uncaught error by emitting an event on the real `process`, where the test runner would get it. If
 * a simulated process has caused the error, this sends it to that process instead.
 */
export function redirectUncaughtErrors(): void {
  replace(globalThis.process, 'emit', (original) => (event: unknown, ...values: unknown[]) => {
    const isUncaughtError = event === 'unhandledRejection' || event === 'uncaughtException'
    const culprit = isUncaughtError ? running.getStore() : undefined
    if (culprit === undefined) return original.call(globalThis.process, event, ...values)

    const [error, promise] = values
    if (event === 'unhandledRejection') raiseRejection(culprit, error, promise)
    else raiseException(culprit, error)

    // This tells Node.js that a listener has handled the error.
    return true
  })
}

/**
 * Passes an unhandled rejection to the process's handler. As in Node.js, it is an uncaught exception if there is none.
 */
function raiseRejection(process: Process, reason: unknown, promise: unknown): void {
  if (!hasHandler(process, 'unhandledRejection')) {
    raiseException(process, reason, 'unhandledRejection')
    return
  }

  try {
    eventsOf(process).emit('unhandledRejection', reason, promise)
  } catch (handlerError) {
    raiseException(process, handlerError)
  }
}

/**
 * Passes an uncaught exception to the process's handler. The simulation fails if there is no handler, or if it throws.
 */
export function raiseException(process: Process, error: unknown, origin = 'uncaughtException'): void {
  if (!hasHandler(process, 'uncaughtException')) {
    process.fail(error)
    return
  }

  try {
    eventsOf(process).emit('uncaughtException', error, origin)
  } catch (handlerError) {
    process.fail(handlerError)
  }
}

/**
 * Only user processes may handle uncaught errors. A handler in the scenario would hide the test's failed assertions.
 */
function hasHandler(process: Process, event: string): boolean {
  return process.isAlive && process.isUserProcess && eventsOf(process).listenerCount(event) > 0
}
