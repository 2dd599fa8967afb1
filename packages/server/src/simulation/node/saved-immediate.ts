// oxlint-disable no-underscore-dangle -- These are the names of Node.js's fields.
import type { Process } from '../os/process.ts'
import { setImmediateIn } from './timers.ts'
import type { Timer } from './timers.ts'

/** The internal fields of what the real `setImmediate` returns. */
interface RealImmediate extends NodeJS.Immediate {
  /** The callback. `clearImmediate` erases it. */
  _onImmediate: (...values: unknown[]) => void
  /** The callback's arguments. */
  readonly _argv: readonly unknown[] | undefined
  /** Whether the immediate has run or was cleared. */
  readonly _destroyed: boolean
}

/**
 * Replaces a real immediate with a simulated one. It is called from an async hook, while Node.js is still constructing
 * the real immediate.
 *
 * A simulated process gets a real immediate if a library has saved `setImmediate` before the simulator could patch it.
 * Express does that, and calls the saved function when a client has already disconnected.
 */
export function adoptImmediate(process: Process, resource: object): void {
  const real = resource as RealImmediate
  const callback = real._onImmediate
  const simulated = setImmediateIn(process, callback, ...(real._argv ?? []))

  // The real immediate cannot be cleared yet, because it is not in Node.js's queue. In the next tick it is queued, and
  // cannot have run.
  globalThis.process.nextTick(() => {
    const wasClearedByProgram = real._destroyed
    if (wasClearedByProgram) simulated.close()

    clearImmediate(real)
    forwardLaterClear(real, callback, simulated)
  })
}

/**
 * The program still holds the real immediate, and may pass it to the real `clearImmediate` later. That must cancel the
 * simulated one. We cannot patch a saved `clearImmediate`, but we can see what it does: it returns at once unless the
 * immediate has a callback, and then reads `_destroyed`. Nothing else reads that field any more.
 */
function forwardLaterClear(real: RealImmediate, callback: RealImmediate['_onImmediate'], simulated: Timer): void {
  real._onImmediate = callback
  Object.defineProperty(real, '_destroyed', {
    get: () => {
      simulated.close()
      return true
    },
    enumerable: false,
  })
}
