import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import { random } from 'synod/internal/core'
import { running } from '../os/process.ts'
import { recordClientCalls } from '../timeline/client-calls.ts'
import { recordReplicateCalls } from '../timeline/replicate-calls.ts'
import { redirectClocks, redirectDefaultTimes } from './clocks.ts'
import { redirectIo } from './io.ts'
import { isolateProcesses } from './isolation.ts'
import { raiseException, raiseRejection } from './lifecycle.ts'
import { redirectOutputDescriptors } from './output.ts'
import { fillIn, randomBytesIn, randomFillIn, randomIntIn, randomUuidIn, timedUuidIn } from './random.ts'
import { realIoDetector } from './real-io.ts'
import { keepReplacements, redirect, redirectMethod, replace, restoreOriginals } from './redirect.ts'
import { redirectSideEffects } from './side-effects.ts'
import * as simulated from './timers.ts'

/** The number of simulations that are running. They share the replacements. */
let simulations = 0

/**
 * Redirects the timers, clocks, random numbers, sockets and threads of simulated processes until the returned function
 * is called. All other code, such as the test runner, still reaches the original functions.
 */
export function intercept(): () => void {
  simulations++
  if (simulations === 1) {
    // `interceptSavedFunctions` has done this before, but a test's mocks may have replaced those functions since.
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
    simulations--
    if (simulations > 0) return

    restoreOriginals()
    realIoDetector.disable()
    running.disable()
    syncBuiltinESMExports()
  }
}

/**
 * Libraries save functions such as `Math.random` and `setTimeout` when they are loaded, so these are replaced early and
 * permanently. The replacements follow the simulation inside a simulated process, and call the original elsewhere.
 */
export function interceptSavedFunctions(): void {
  if (simulations > 0) return

  redirectFunctions()
  keepReplacements()
  syncBuiltinESMExports()
}

function redirectFunctions(): void {
  redirectTimers()
  redirectClocks()
  redirectRandomness()
  redirectSideEffects()
  // This wraps `fs.write` again, so that a write to standard output is handled before it counts as a file change.
  redirectOutputDescriptors()
}

function redirectTimers(): void {
  for (const owner of [globalThis, timers]) {
    redirect(owner, 'setTimeout', simulated.setTimeoutIn)
    redirect(owner, 'setInterval', simulated.setIntervalIn)
    redirect(owner, 'setImmediate', simulated.setImmediateIn)
    for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate']) {
      replace(owner, name, (original) => (timer: unknown) => {
        const wasSimulated = simulated.clearTimer(running.getStore(), timer)
        if (!wasSimulated) original(timer)
      })
    }
  }

  redirect(timerPromises, 'setTimeout', simulated.sleepIn)
  redirect(timerPromises, 'setImmediate', simulated.yieldIn)
  redirect(timerPromises, 'setInterval', simulated.ticksIn)
  redirect(timerPromises.scheduler, 'yield', simulated.yieldIn)
  redirect(timerPromises.scheduler, 'wait', (process, ms, options) =>
    simulated.sleepIn(process, ms, undefined, options),
  )
  redirect(AbortSignal, 'timeout', simulated.timeoutSignalIn)

  // Node.js 20 leaves a microtask's context before it reports the error, which then would not fail the seed.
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

  // Patch the prototype and not the object. `replicate()` wraps these methods on the prototype, and a property of the
  // object itself would hide its wrappers.
  const web = Object.getPrototypeOf(crypto.webcrypto) as object
  redirect(web, 'randomUUID', randomUuidIn)
  redirect(web, 'getRandomValues', fillIn)
}

/** Sends an uncaught error to the simulated process that caused it, instead of to the test runner. */
function redirectUncaughtErrors(): void {
  replace(process, 'emit', (original) => (event: unknown, ...values: unknown[]) => {
    const culprit = event === 'unhandledRejection' || event === 'uncaughtException' ? running.getStore() : undefined
    if (culprit === undefined) return original.call(process, event, ...values)

    const [error, promise] = values
    if (event === 'unhandledRejection') raiseRejection(culprit, error, promise)
    else raiseException(culprit, error)

    // This tells Node.js that a listener has handled the error.
    return true
  })
}
