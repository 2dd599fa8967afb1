import { AsyncResource } from 'node:async_hooks'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import type { Original } from './redirect.ts'

// Simulated processes may share an `EventEmitter` or an `EventTarget`, such as a test's fake of an external service.
// A listener normally runs inside the call that emits the event. So if process A emits, B's listener would run as part
// of A, even if B is paused or has crashed. To prevent that, each listener on a shared object is wrapped in a
// `Delivery`.

/**
 * The running process, if it runs the test's own code. Undefined outside the simulation, and also in a cluster member:
 * members share no objects, so their listeners need no wrapping.
 */
export function userProcess(): Process | undefined {
  const process = running.getStore()
  return process?.runsUserCode === true ? process : undefined
}

/** Calls a listener in the process that added it, whichever process emits the event. */
export class Delivery {
  /**
   * Set when the process removes the listener. Events that are still waiting for the end of a pause are then dropped.
   */
  isCanceled = false
  /** The function that is registered in place of the listener. */
  readonly deliver: Original

  /** Must be called while `process` is running, because it captures the current asynchronous context. */
  constructor(process: Process, listener: Original) {
    const scope = new AsyncResource('SimulatedListener')
    // Inside `deliver`, `this` is the emitter, so the field is read through this function.
    const isCanceled = (): boolean => this.isCanceled

    this.deliver = function (...values) {
      const call = (): unknown => listener.apply(this, values)

      // The process is paused or has ended. `enter` makes the call when it resumes, or drops it.
      if (!process.canRun) {
        const callUnlessCanceled = (): void => {
          if (!isCanceled()) call()
        }
        process.enter(callUnlessCanceled, scope)
        return undefined
      }

      // The process has emitted the event itself.
      if (running.getStore() === process) return call()

      // Another process has emitted the event, so switch to the listener's process for the duration of the call.
      try {
        return scope.runInAsyncScope(call)
      } catch (error) {
        // A simulated `process.exit` throws to unwind the stack. That error must not go on into the emitting process.
        if (process.isAlive) throw error
        return undefined
      }
    }
  }
}
