import { EventLoop } from '../os/event-loop.ts'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { isolateEmitters, isolateEventTargets } from './event-isolation.ts'
import { redirectProperty, replace } from './redirect.ts'
import type { Original } from './redirect.ts'

/**
 * Simulated processes share one heap, so one can wake another through a promise or an event of a shared fake. This
 * ties such callbacks to the process that registered them: they wait while it is paused, and are dropped if it has
 * ended.
 */
export function isolateProcesses(): void {
  isolatePromises()
  isolateEmitters()
  isolateEventTargets()
}

const NativePromise = Promise

/**
 * A stand-in for `Promise` in a user's process. It behaves the same and creates native promises. Only its identity
 * differs, which makes `await` call the `then` that `isolatePromises` has wrapped.
 */
const PromiseAlias = function Promise(executor: unknown): unknown {
  return Reflect.construct(NativePromise, [executor], new.target === PromiseAlias ? NativePromise : new.target)
}
PromiseAlias.prototype = NativePromise.prototype
Object.setPrototypeOf(PromiseAlias, NativePromise)

// `then` creates its result with the constructor's species, and is much faster if that is the native one.
Object.defineProperty(PromiseAlias, Symbol.species, {
  get(this: unknown): unknown {
    return this === PromiseAlias ? NativePromise : this
  },
})

/**
 * Wraps the promise callbacks of processes from `world.process`. No fault hits the scenario itself, so it keeps native
 * promises, and with them its asynchronous stack traces.
 */
function isolatePromises(): void {
  // `await` bypasses `then`, unless the promise's `constructor` is something other than the native one.
  const alias = (process: Process, original: unknown): unknown =>
    process.isUserProcess && original === NativePromise ? PromiseAlias : original
  redirectProperty(NativePromise.prototype, 'constructor', alias)
  redirectProperty(globalThis, 'Promise', alias)

  replace(
    NativePromise.prototype,
    'then',
    (original) =>
      function (this: unknown, fulfilled: unknown, rejected: unknown) {
        const process = running.getStore()
        if (process?.isUserProcess !== true) return original.call(this, fulfilled, rejected)

        return original.call(this, reactionIn(process, fulfilled), reactionIn(process, rejected))
      },
  )
}

/** Wraps a callback of `then`, so that it runs only when its process can. */
function reactionIn(process: Process, reaction: unknown): unknown {
  if (typeof reaction !== 'function') return reaction
  const react = reaction as Original

  return (value: unknown) => {
    // The callback always runs if the real event loop has its turn. A test runner's module loader may wait for real I/O
    // on behalf of a process, and would hang if its callback were dropped.
    if (process.canRun || EventLoop.current === undefined) return react(value)

    const resumed = new NativePromise<void>((resolve) => process.enter(resolve))
    return resumed.then(() => react(value))
  }
}
