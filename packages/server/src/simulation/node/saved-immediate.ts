// oxlint-disable no-underscore-dangle -- These are the names of Node.js's fields.
import type { Process } from '../os/process.ts'
import { setImmediateIn } from './timers.ts'

interface RealImmediate extends NodeJS.Immediate {
  _onImmediate: (...values: unknown[]) => void
  readonly _argv: readonly unknown[] | undefined
  readonly _destroyed: boolean
}

/**
 * Replaces a real immediate, which Node.js is just creating, with a simulated one. A process gets a real one from a
 * library that saved `setImmediate` before the simulator was loaded. Express does that, and calls it only when a client
 * has already disconnected.
 */
export function adoptImmediate(process: Process, resource: object): void {
  const real = resource as RealImmediate
  const callback = real._onImmediate
  const timer = setImmediateIn(process, callback, ...(real._argv ?? []))
  // This also serves as the getter of `_destroyed` below, so it returns true.
  const cancel = (): boolean => {
    timer.close()
    return true
  }

  // In the next tick, the real immediate is in Node.js's queue, but cannot have run yet.
  globalThis.process.nextTick(() => {
    if (real._destroyed) cancel()
    clearImmediate(real)
    // The program still holds the real immediate, and may pass it to `clearImmediate`. From now on only that function
    // reads these fields, so a read of `_destroyed` means that the simulated immediate must be canceled.
    real._onImmediate = callback
    Object.defineProperty(real, '_destroyed', { get: cancel, enumerable: false })
  })
}
