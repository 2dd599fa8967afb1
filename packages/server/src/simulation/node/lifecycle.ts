import { EventEmitter } from 'node:events'
import os from 'node:os'
import { machineOf } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { scenarioHost } from '../os/speeds.ts'
import { perProcess } from './per-process.ts'
import { redirect, redirectMethod, redirectProperty } from './redirect.ts'
import { systemError } from './system-error.ts'

/** The time from SIGTERM to SIGKILL, as in `docker stop`. */
const graceMs = 10_000
/** How often a process that was asked to stop is checked for having nothing left to do. */
const idlePollMs = 10

/**
 * The events of `process` that each simulated process has for itself. The simulation emits no `exit` event: a
 * library such as pino adds one listener for all its instances, which would close those of other processes too.
 */
const perProcessEvents = /^(SIG[A-Z\d]+|exit|beforeExit|uncaughtException|unhandledRejection)$/

const eventsOf = perProcess(() => new EventEmitter())
/** The processes whose grace period has begun. */
const terminated = new WeakSet<Process>()

/**
 * Gives each simulated process its own host name, process ID, signals and exit. In this file, a parameter named
 * `process` is the simulated process that makes the call, and hides Node.js's global one.
 */
export function redirectLifecycle(): void {
  redirect(os, 'hostname', ({ host }) => host.name)
  redirect(os, 'networkInterfaces', ({ host }) => ({
    lo: [networkInterface('127.0.0.1', true)],
    eth0: [networkInterface(host.address, false)],
  }))
  redirectProperty(process, 'pid', (process) => machineOf(process).pid)

  const adders = ['on', 'once', 'addListener', 'prependListener', 'prependOnceListener'] as const
  const others = ['off', 'removeListener', 'removeAllListeners', 'listeners', 'rawListeners', 'listenerCount'] as const
  for (const name of [...adders, ...others, 'emit'] as const) {
    redirectMethod(process, name, ({ process, self, original }, ...values: unknown[]) => {
      if (!perProcessEvents.test(String(values[0]))) return original(...values)

      const events = eventsOf(process)
      const result: unknown = Reflect.apply(events[name], events, values)
      return result === events ? self : result
    })
  }

  redirect(process, 'kill', killIn)
  redirect(process, 'exit', exitIn)
}

function networkInterface(address: string, internal: boolean): os.NetworkInterfaceInfo {
  return { address, netmask: '255.0.0.0', family: 'IPv4', mac: '00:00:00:00:00:00', internal, cidr: `${address}/8` }
}

/** Sends SIGTERM. The process then ends when it exits, has nothing left to do, or has used up its grace period. */
export function terminate(process: Process): void {
  if (!process.isAlive || terminated.has(process)) return

  terminated.add(process)
  if (eventsOf(process).listenerCount('SIGTERM') === 0) {
    process.kill()
    return
  }

  process.loop.schedule.after(graceMs, () => {
    const handles = [...process.handles].filter((handle) => handle.hasRef())
    const open = new Set(handles.map((handle) => handle.description))
    end(process, `was killed ${graceMs / 1000} s after SIGTERM. Still open: ${[...open].join(', ') || 'nothing'}`)
  })
  sendSignal(process, 'SIGTERM')
}

function sendSignal(process: Process, signal: string): void {
  // A process "is held" while a timer or a socket keeps it running. As in Node.js, it exits when nothing does.
  const exitIfIdle = (): void => (process.isHeld ? process.post(exitIfIdle, idlePollMs) : exit(process))
  const asksToStop = signal === 'SIGTERM' || signal === 'SIGINT'
  machineOf(process).isStopping ||= asksToStop

  process.post(() => {
    if (signal === 'SIGKILL' || eventsOf(process).listenerCount(signal) === 0) {
      end(process, `was killed by ${signal}`)
      return
    }

    machineOf(process).site.timeline.note(process.host.name, `received ${signal}`)
    if (asksToStop) process.post(exitIfIdle, idlePollMs)
    eventsOf(process).emit(signal, signal, Reflect.get(os.constants.signals, signal))
  })
}

/** `process.kill`. A process is alone on its machine, so it can signal only itself. */
function killIn(process: Process, pid: number, signal: string | number = 'SIGTERM'): true {
  if (pid !== machineOf(process).pid) throw systemError('kill', 'ESRCH')
  // Signal 0 only tests that the process exists.
  if (signal === 0) return true

  // The signal may be given by its name or its number.
  const [name] = Object.entries(os.constants.signals).find((entry) => entry.includes(signal)) ?? []
  if (name === undefined) throw systemError('kill', 'EINVAL')
  if (process.host.name === scenarioHost) throw new TypeError('the scenario cannot receive signals: use world.process')

  sendSignal(process, name)
  return true
}

/** `process.exit`. It throws so that it does not return. The errors of a process that has ended are ignored. */
function exitIn(process: Process, code?: number): never {
  const call = `process.exit(${code ?? ''}) was called in a simulation`
  if (process.isUserProcess) {
    exit(process, code)
    throw new Error(call)
  }

  const error = new Error(`${call}, outside of world.process: return or throw instead`)
  process.fail(error)
  throw error
}

/**
 * Passes an unhandled rejection to the process's handler. As in Node.js, it is an uncaught exception if there is none.
 */
export function raiseRejection(process: Process, reason: unknown, promise: unknown): void {
  if (!hasHandler(process, 'unhandledRejection')) {
    raiseException(process, reason, 'unhandledRejection')
    return
  }

  try {
    eventsOf(process).emit('unhandledRejection', reason, promise)
  } catch (handlerError) {
    raiseException(process, handlerError)
  }
}

/** Passes an uncaught exception to the process's handler. The seed fails if there is none, or if the handler throws. */
export function raiseException(process: Process, error: unknown, origin = 'uncaughtException'): void {
  if (!hasHandler(process, 'uncaughtException')) {
    process.fail(error)
    return
  }

  try {
    eventsOf(process).emit('uncaughtException', error, origin)
  } catch (handlerError) {
    process.fail(handlerError)
  }
}

/** The scenario's handlers do not count, because they would hide its failed assertions. */
function hasHandler(process: Process, event: string): boolean {
  return process.isAlive && process.isUserProcess && eventsOf(process).listenerCount(event) > 0
}

function exit(process: Process, code = globalThis.process.exitCode ?? 0): void {
  end(process, `exited with code ${code}`)
}

/** Ends the process, and tells the timeline how it ended. Its machine restarts it. */
function end(process: Process, how: string): void {
  if (!process.isAlive) return

  const machine = machineOf(process)
  machine.site.timeline.note(machine.name, how)
  machine.exit()
}
