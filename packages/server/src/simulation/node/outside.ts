import { AsyncResource } from 'node:async_hooks'

/** The asynchronous context in which this module was loaded. It belongs to no simulated process. */
const scope = new AsyncResource('OutsideSimulation')

/** Runs the function outside every simulated process, with real timers and I/O. */
export function outside<Result>(run: () => Result): Result {
  return scope.runInAsyncScope(run)
}
