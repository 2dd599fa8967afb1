import { ChildProcess } from 'node:child_process'
import crypto from 'node:crypto'
import fs from 'node:fs'
import http from 'node:http'
import { syncBuiltinESMExports } from 'node:module'
import net from 'node:net'
import timers from 'node:timers'
import timerPromises from 'node:timers/promises'
import threads from 'node:worker_threads'
import { renewalProgram } from '@synod/client/internal/cluster'
import { random } from 'synod/internal/core'
import { dataDirectories } from 'synod/internal/runtime'
import { machineOf } from '../os/machine.ts'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { connectIn, Server } from './net.ts'
import { fillIn, randomBytesIn, randomIntIn, randomUuidIn } from './random.ts'
import { checkTurn, realIoDetector, refuseRealIo } from './real-io.ts'
import { startThreadIn } from './threads.ts'
import * as simulated from './timers.ts'

/** Every simulation starts at this wall-clock time. */
const epoch = Date.UTC(2030, 0, 1)

type Original = (this: unknown, ...values: unknown[]) => unknown

const restorers: (() => void)[] = []
let simulations = 0

/**
 * Redirects the timers, clocks, random numbers, sockets and threads of simulated processes until the returned function
 * is called. All other code, such as the test runner, still reaches the original functions.
 */
export function intercept(): () => void {
  if (simulations++ === 0) {
    redirectTimers()
    redirectClocks()
    redirectRandomness()
    redirectIo()
    redirectHttp()
    refuseRealOperations()
    redirectReports()
    realIoDetector.enable()
    syncBuiltinESMExports()
  }
  return () => {
    if (--simulations > 0) return
    for (const restore of restorers.splice(0).toReversed()) restore()
    realIoDetector.disable()
    running.disable()
    syncBuiltinESMExports()
  }
}

function replace(owner: object, name: string, wrap: (original: Original) => object): void {
  const before = Object.getOwnPropertyDescriptor(owner, name)
  const value = wrap(Reflect.get(owner, name) as Original)
  Object.defineProperty(owner, name, {
    value,
    configurable: true,
    writable: true,
    enumerable: before?.enumerable === true,
  })
  restorers.push(() =>
    before === undefined ? Reflect.deleteProperty(owner, name) : Object.defineProperty(owner, name, before),
  )
}

/** In a simulated process, calls of the function go to `substitute`. */
function redirect(owner: object, name: string, substitute: (process: Process, ...values: never[]) => unknown): void {
  replace(owner, name, (original) => {
    function redirected(this: unknown, ...values: never[]): unknown {
      const process = running.getStore()
      if (process === undefined) return original.apply(this, values)
      checkTurn(process)
      return substitute(process, ...values)
    }
    // Keeps properties such as `hrtime.bigint` and the one that `util.promisify` looks for.
    return Object.setPrototypeOf(redirected, original) as Original
  })
}

function redirectTimers(): void {
  for (const owner of [globalThis, timers]) {
    redirect(owner, 'setTimeout', simulated.setTimeoutIn)
    redirect(owner, 'setInterval', simulated.setIntervalIn)
    redirect(owner, 'setImmediate', simulated.setImmediateIn)
    for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate']) {
      replace(owner, name, (original) => (timer: unknown) => {
        if (!simulated.clearTimer(running.getStore(), timer)) original(timer)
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
}

function redirectClocks(): void {
  const nanoseconds = ({ host }: Process): number => Math.round(host.clock.now() * 1e6)
  redirect(performance, 'now', ({ host }) => host.clock.now())
  redirect(process, 'uptime', ({ host }) => host.clock.now() / 1000)
  redirect(process, 'hrtime', (process, [seconds, nanos]: readonly [number, number] = [0, 0]) => {
    const elapsed = nanoseconds(process) - seconds * 1e9 - nanos
    return [Math.floor(elapsed / 1e9), elapsed % 1e9]
  })
  redirect(process.hrtime, 'bigint', (process) => BigInt(nanoseconds(process)))
  redirect(Date, 'now', ({ host }) => epoch + Math.floor(host.clock.now()))
  const dates: ProxyHandler<Original> = {
    construct: (original, values, target) =>
      Reflect.construct(original, values.length === 0 ? [Date.now()] : values, target) as object,
    apply: () => new Date().toString(),
  }
  replace(globalThis, 'Date', (original) => new Proxy(original, dates))
}

function redirectRandomness(): void {
  redirect(Math, 'random', (process) => random(process.random))
  redirect(crypto, 'randomBytes', randomBytesIn)
  redirect(crypto, 'randomInt', randomIntIn)
  redirect(crypto, 'randomUUID', randomUuidIn)
  redirect(crypto.webcrypto, 'randomUUID', randomUuidIn)
  redirect(crypto.webcrypto, 'getRandomValues', fillIn)
}

function redirectIo(): void {
  redirect(net, 'connect', connectIn)
  redirect(net, 'createConnection', connectIn)
  redirect(net, 'createServer', (process, ...values) => new Server(process, values))
  redirect(dataDirectories, 'lock', async (process, path: string) => machineOf(process).storage.lock(path, process))
  redirect(dataDirectories, 'nativePath', () => undefined)
  // The client then renews its leases on the event loop, as it does in a bundled application.
  redirect(renewalProgram, 'find', () => undefined)
  const workers: ProxyHandler<Original> = {
    construct: (original, values: [unknown], target) => {
      const process = running.getStore()
      return process === undefined
        ? (Reflect.construct(original, values, target) as object)
        : startThreadIn(process, ...values)
    },
  }
  replace(threads, 'Worker', (original) => new Proxy(original, workers))
}

function redirectHttp(): void {
  // Node.js 20 keeps its own reference to `net.createConnection` here.
  redirect(http.Agent.prototype, 'createConnection', (process, options) => connectIn(process, options))
  // Node.js caches the Date header, and refreshes it with a real timer.
  replace(
    http.ServerResponse.prototype,
    'writeHead',
    (original) =>
      function (this: http.ServerResponse, ...values: unknown[]) {
        if (running.getStore() !== undefined) this.sendDate = false
        return original.apply(this, values)
      },
  )
  // Agents outlive a seed, so they must not keep its sockets.
  redirect(http.Agent.prototype, 'keepSocketAlive', () => false)
}

/** The asynchronous functions of `fs` that can change a file. `import()` uses the others, and caches its failures. */
const fileChanges =
  /^(writeFile|appendFile|open|writev?|f?truncate|copyFile|cp|rename|rm|rmdir|(un|sym)?link|mkdir|mkdtemp(Disposable)?|[fl]?(chmod|chown|utimes))$/

/** `realIoDetector` sees an operation only once it has started. These calls are refused before they have an effect. */
function refuseRealOperations(): void {
  const refuse = (owner: object, name: string, what: string): void =>
    redirect(owner, name, (process) => refuseRealIo(process, what))
  refuse(net.Socket.prototype, 'connect', 'a TLS connection or a real socket')
  refuse(net.Server.prototype, 'listen', 'an HTTP or TLS server')
  refuse(globalThis, 'fetch', 'fetch()')
  refuse(ChildProcess.prototype, 'spawn', 'a child process')
  for (const owner of [fs, fs.promises]) {
    for (const name of Object.keys(owner))
      if (fileChanges.test(name) && Reflect.get(owner, name) !== undefined) refuse(owner, name, `fs.${name}()`)
  }
  // On recent versions of Node.js, the detector cannot tell these from synchronous cryptography.
  const { subtle } = crypto.webcrypto
  for (const name of Object.keys(Object.getPrototypeOf(subtle) as object)) {
    const remedy = 'Use the synchronous functions of node:crypto, such as createHash'
    redirect(subtle, name, (process) => refuseRealIo(process, `crypto.subtle.${name}()`, remedy))
  }
}

function redirectReports(): void {
  // A test runner's console sends its output with real timers and messages.
  for (const name of ['log', 'info', 'warn', 'error', 'debug', 'trace', 'dir', 'table']) {
    replace(
      console,
      name,
      (original) =>
        (...values: unknown[]) =>
          running.exit(() => original.apply(console, values)),
    )
  }
  redirect(process, 'exit', (process, code?: number) => {
    const error = new Error(`process.exit(${code ?? ''}) was called in a simulation: return or throw instead`)
    process.fail(error)
    throw error
  })
  // These errors fail the seed that caused them, instead of reaching the test runner.
  replace(process, 'emit', (original) => (event: unknown, ...values: unknown[]) => {
    const culprit = event === 'unhandledRejection' || event === 'uncaughtException' ? running.getStore() : undefined
    if (culprit === undefined) return original.call(process, event, ...values)
    culprit.fail(values[0])
    return true
  })
}
