// oxlint-disable no-underscore-dangle -- These are the names of Node.js's fields.
import type { Process } from '../os/process.ts'
import { setImmediateIn } from './timers.ts'

interface RealImmediate extends NodeJS.Immediate {
  _onImmediate: (...values: unknown[]) => void
  readonly _argv: readonly unknown[] | undefined
  readonly _destroyed: boolean
}

/**
 * Moves an immediate that Node.js is creating into the simulation. Express saves `setImmediate` when it is loaded,
 * which may be before the simulator is, and calls it only when a client has already disconnected.
 */
export function adoptImmediate(process: Process, resource: object): void {
  const real = resource as RealImmediate
  const callback = real._onImmediate
  const timer = setImmediateIn(process, callback, ...(real._argv ?? []))
  const cancel = (): boolean => {
    timer.close()
    return true
  }

  // In the next tick, the real immediate is in Node.js's queue, but cannot have run yet.
  globalThis.process.nextTick(() => {
    if (real._destroyed) cancel()
    clearImmediate(real)
    // From now on, only `clearImmediate` reads these fields, so a read of `_destroyed` means that it was called.
    real._onImmediate = callback
    Object.defineProperty(real, '_destroyed', { get: cancel, enumerable: false })
  })
}
