import { EventLoop } from '../os/event-loop.ts'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { isolateEmitters } from './emitter-isolation.ts'
import { isolateEventTargets } from './event-target-isolation.ts'
import { redirectProperty, replace } from './redirect.ts'
import type { Original } from './redirect.ts'

/**
 * All simulated processes share one JavaScript heap. If two of them use the same object, such as a test's fake
 * database, one can wake the other by resolving a promise or emitting an event. The other's code would then run even
 * though it is paused or has crashed.
 *
 * This function ties each such callback to the process that registered it. The callback waits while that process is
 * paused, and is dropped if the process has ended.
 */
export function isolateProcesses(): void {
  isolatePromises()
  isolateEmitters()
  isolateEventTargets()
}

// For promises, the plan is to wrap the callbacks that are passed to `then`. The difficulty is `await`: it calls `then`
// only if the promise's `constructor` is not the native `Promise`. So we make promises report another constructor.

const NativePromise = Promise

/**
 * That other constructor. It behaves exactly like `Promise` and creates native promises. Only its identity differs.
 */
const PromiseAlias = function Promise(executor: unknown): unknown {
  // `new.target` is something else only when a subclass calls `super`, and the result must then be of that subclass.
  const resultClass = new.target === PromiseAlias ? NativePromise : new.target
  return Reflect.construct(NativePromise, [executor], resultClass)
}
PromiseAlias.prototype = NativePromise.prototype
Object.setPrototypeOf(PromiseAlias, NativePromise)

// `then` creates its result with `constructor[Symbol.species]`, and is much faster if that is the native `Promise`.
Object.defineProperty(PromiseAlias, Symbol.species, {
  get(this: unknown): unknown {
    return this === PromiseAlias ? NativePromise : this
  },
})

/**
 * Wraps the promise callbacks of user processes, which are those that a test starts with `world.process`. The test's
 * main function, the scenario, is never paused or crashed. It keeps native promises, and with them its asynchronous
 * stack traces.
 */
function isolatePromises(): void {
  // Step 1: make `await` call `then`. `redirectProperty` changes what a simulated process gets when it reads a
  // property. The global `Promise` becomes the alias too, so that `promise.constructor === Promise` stays true.
  const aliasInUserProcess = (process: Process, original: unknown): unknown =>
    process.isUserProcess && original === NativePromise ? PromiseAlias : original
  redirectProperty(NativePromise.prototype, 'constructor', aliasInUserProcess)
  redirectProperty(globalThis, 'Promise', aliasInUserProcess)

  // Step 2: replace `then` for all callers. `running` knows which simulated process is executing, if any.
  replace(
    NativePromise.prototype,
    'then',
    (original) =>
      function (this: unknown, fulfilled: unknown, rejected: unknown) {
        const process = running.getStore()
        if (process?.isUserProcess !== true) return original.call(this, fulfilled, rejected)

        return original.call(this, tieToProcess(process, fulfilled), tieToProcess(process, rejected))
      },
  )
}

/** Wraps an argument of `then`, so that it runs only when its process can. */
function tieToProcess(process: Process, argument: unknown): unknown {
  if (typeof argument !== 'function') return argument
  const handler = argument as Original

  return (value: unknown) => {
    if (process.canRun) return handler(value)

    // If no simulation is executing an event, real I/O has settled the promise. That happens when a test runner's
    // module loader reads a file on behalf of a process. The loader would hang if its callback were dropped.
    if (EventLoop.current === undefined) return handler(value)

    // `enter` calls `resolve` when the process resumes, and never if the process has ended.
    const resumed = new NativePromise<void>((resolve) => process.enter(resolve))
    return resumed.then(() => handler(value))
  }
}
