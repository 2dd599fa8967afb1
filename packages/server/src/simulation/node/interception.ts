import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import { random } from 'synod/internal/core'
import { running } from '../os/process.ts'
import { recordClientCalls } from '../timeline/client-calls.ts'
import { recordReplicateCalls } from '../timeline/replicate-calls.ts'
import { redirectClocks } from './clocks.ts'
import { redirectDefaultTimes } from './default-times.ts'
import { redirectIo } from './io.ts'
import { isolateProcesses } from './isolation.ts'
import { redirectOutputDescriptors } from './output.ts'
import { fillIn, randomBytesIn, randomFillIn, randomIntIn, randomUuidIn, timedUuidIn } from './random.ts'
import { realIoDetector } from './real-io-detector.ts'
import { keepReplacements, redirect, redirectMethod, replace, restoreOriginals } from './redirect.ts'
import { redirectSideEffects } from './side-effects.ts'
import { sleepIn, ticksIn, timeoutSignalIn, yieldIn } from './timer-promises.ts'
import { clearTimer, setImmediateIn, setIntervalIn, setTimeoutIn } from './timers.ts'
import { redirectUncaughtErrors } from './uncaught-errors.ts'

// A simulation runs ordinary Node.js programs, so it patches the functions through which they reach the real world.
// Each patch first asks `running` which simulated process is calling. If there is none, as in the test runner, the
// patch calls the original function. `redirect` and `redirectMethod` install such patches. `replace` installs one that
// gets every call, and decides for itself.
//
// After patching a built-in module, `syncBuiltinESMExports` is needed for its named imports to see the change.

/** Simulations may run concurrently. The first one installs the patches, and the last one removes them. */
let activeSimulations = 0

/**
 * Patches the timers, clocks, random numbers, sockets and threads for one simulation. Call the returned function when
 * that simulation has ended.
 */
export function intercept(): () => void {
  activeSimulations++
  if (activeSimulations === 1) {
    // `interceptSavedFunctions` has patched these functions before, but a test's mocks may have replaced them since.
    redirectFunctions()

    redirectDefaultTimes()
    isolateProcesses()
    redirectIo()
    redirectUncaughtErrors()
    recordClientCalls()
    recordReplicateCalls()
    realIoDetector.enable()
    syncBuiltinESMExports()
  }

  return () => {
    activeSimulations--
    if (activeSimulations > 0) return

    restoreOriginals()
    realIoDetector.disable()
    // An `AsyncLocalStorage` slows down promises for as long as it is enabled.
    running.disable()
    syncBuiltinESMExports()
  }
}

/**
 * A library may save a reference to a function such as `Math.random` or `setTimeout` when it is loaded, long before any
 * simulation starts. To catch calls through such references, this patches those functions early and permanently.
 */
export function interceptSavedFunctions(): void {
  // `keepReplacements` makes all current patches permanent, so it must not run while a simulation has added its own.
  if (activeSimulations > 0) return

  redirectFunctions()
  keepReplacements()
  syncBuiltinESMExports()
}

/** Patches the functions that a library may save. */
function redirectFunctions(): void {
  redirectTimers()
  redirectClocks()
  redirectRandomness()

  // The next two both wrap `fs.write`, and the later wrapper runs first. In this order, a write to standard output is
  // handled as output, and never counts as a change to a real file.
  redirectSideEffects()
  redirectOutputDescriptors()
}

/** In the names below, `xIn(process, …)` is what `x(…)` does in that simulated process. */
function redirectTimers(): void {
  for (const owner of [globalThis, timers]) {
    redirect(owner, 'setTimeout', setTimeoutIn)
    redirect(owner, 'setInterval', setIntervalIn)
    redirect(owner, 'setImmediate', setImmediateIn)

    // Even a simulated process may hold a real timer, so these decide by their argument and not by their caller.
    for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate']) {
      replace(owner, name, (original) => (timer: unknown) => {
        const wasSimulated = clearTimer(running.getStore(), timer)
        if (!wasSimulated) original(timer)
      })
    }
  }

  redirect(timerPromises, 'setTimeout', sleepIn)
  redirect(timerPromises, 'setImmediate', yieldIn)
  redirect(timerPromises, 'setInterval', ticksIn)
  redirect(timerPromises.scheduler, 'yield', yieldIn)
  redirect(timerPromises.scheduler, 'wait', (process, ms, options) => {
    const resolvedValue = undefined
    return sleepIn(process, ms, resolvedValue, options)
  })
  redirect(AbortSignal, 'timeout', timeoutSignalIn)

  // If a microtask throws, Node.js 20 leaves the microtask's context before it reports the error. We could then no
  // longer tell which process it came from, and the simulation would not fail. So we catch the error ourselves.
  redirectMethod(globalThis, 'queueMicrotask', ({ process, original }, callback: () => void) =>
    original(() => {
      try {
        callback()
      } catch (error) {
        process.onUncaught(error)
      }
    }),
  )
}

function redirectRandomness(): void {
  redirect(Math, 'random', (process) => random(process.random))
  redirect(crypto, 'randomBytes', randomBytesIn)
  redirect(crypto, 'randomFill', randomFillIn)
  redirect(crypto, 'randomFillSync', randomFillIn)
  redirect(crypto, 'randomInt', randomIntIn)
  redirect(crypto, 'randomUUID', randomUuidIn)
  if ('randomUUIDv7' in crypto) redirect(crypto, 'randomUUIDv7', timedUuidIn)

  // Patch the prototype and not the object. The library's `replicate()` wraps these two methods on the prototype too,
  // and a property on the object itself would hide its wrappers.
  const web = Object.getPrototypeOf(crypto.webcrypto) as object
  redirect(web, 'randomUUID', randomUuidIn)
  redirect(web, 'getRandomValues', fillIn)
}
