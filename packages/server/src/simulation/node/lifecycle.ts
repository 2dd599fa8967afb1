import os from 'node:os'
import { machineOf } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { scenarioHost } from '../os/speeds.ts'
import { eventsOf, redirectProcessEvents } from './process-events.ts'
import { redirect, redirectProperty } from './redirect.ts'
import { systemError } from './system-error.ts'

// How a simulated process identifies itself, receives signals and ends.
//
// A simulation has three kinds of process: the cluster members, the scenario (the test's main function), and the user
// processes that the scenario starts with `world.process`.
//
// In this file, a parameter named `process` is a simulated process, and Node.js's own object is `globalThis.process`.
// `redirect(object, name, handler)` replaces a function of Node.js. When a simulated process calls that function, the
// handler runs instead, with the calling process as its first argument.

/** The time from SIGTERM to SIGKILL, as in `docker stop`. */
const graceMs = 10_000
/** How often a process that was asked to stop is checked for having nothing left to do. */
const idlePollMs = 10

/** The processes whose grace period has begun. */
const terminated = new WeakSet<Process>()

/** Gives each simulated process its own identity, signals and exit. Code outside the simulation sees no change. */
export function redirectLifecycle(): void {
  redirectIdentity()
  redirectProcessEvents()
  redirect(globalThis.process, 'kill', killIn)
  redirect(globalThis.process, 'exit', exitIn)
}

function redirectIdentity(): void {
  redirect(os, 'hostname', ({ host }) => host.name)
  redirect(os, 'networkInterfaces', ({ host }) => ({
    lo: [networkInterface('127.0.0.1', { internal: true })],
    eth0: [networkInterface(host.address, { internal: false })],
  }))
  redirectProperty(globalThis.process, 'pid', (caller) => machineOf(caller).pid)
}

function networkInterface(address: string, { internal }: { internal: boolean }): os.NetworkInterfaceInfo {
  return { address, netmask: '255.0.0.0', family: 'IPv4', mac: '00:00:00:00:00:00', internal, cidr: `${address}/8` }
}

/**
 * Stops a process as `docker stop` would. Without a SIGTERM listener, the process dies at once. With one, it runs on
 * until it exits, has nothing left to do, or is killed at the end of the grace period.
 */
export function terminate(process: Process): void {
  if (!process.isAlive || terminated.has(process)) return

  terminated.add(process)
  if (eventsOf(process).listenerCount('SIGTERM') === 0) {
    // The caller, `Machine.terminate`, restarts the program when its fault ends. So this needs no call of `end`, which
    // schedules a restart of its own.
    process.kill()
    return
  }

  // `end` does nothing if the process has ended by then.
  process.loop.schedule.after(graceMs, () => {
    const handles = [...process.handles].filter((handle) => handle.hasRef())
    const open = new Set(handles.map((handle) => handle.description))
    end(process, `was killed ${graceMs / 1000} s after SIGTERM. Still open: ${[...open].join(', ') || 'nothing'}`)
  })
  sendSignal(process, 'SIGTERM')
}

/**
 * Delivers a signal in a later event. SIGKILL ends the process, and so does any signal for which it has no listener.
 */
function sendSignal(process: Process, signal: string): void {
  // A program often handles SIGTERM by closing its timers and sockets, and relies on Node.js to exit when none is left.
  // We imitate that by polling.
  const exitIfIdle = (): void => {
    if (process.hasOpenHandles) process.post(exitIfIdle, idlePollMs)
    else exit(process)
  }
  const asksToStop = signal === 'SIGTERM' || signal === 'SIGINT'
  if (asksToStop) machineOf(process).isStopping = true

  process.post(() => {
    if (signal === 'SIGKILL' || eventsOf(process).listenerCount(signal) === 0) {
      end(process, `was killed by ${signal}`)
      return
    }

    machineOf(process).site.timeline.note(process.host.name, `received ${signal}`)
    if (asksToStop) process.post(exitIfIdle, idlePollMs)

    // As in Node.js, the listener gets the signal's name and its number.
    eventsOf(process).emit(signal, signal, Reflect.get(os.constants.signals, signal))
  })
}

/** `process.kill`. A process is alone on its machine, so it can signal only itself. */
function killIn(process: Process, pid: number, signal: string | number = 'SIGTERM'): true {
  if (pid !== machineOf(process).pid) throw systemError('kill', 'ESRCH')
  // Signal 0 only tests that the process exists.
  if (signal === 0) return true

  const signals = Object.entries(os.constants.signals)
  const [name] = signals.find(([signalName, number]) => signal === signalName || signal === number) ?? []
  if (name === undefined) throw systemError('kill', 'EINVAL')
  if (process.host.name === scenarioHost) throw new TypeError('the scenario cannot receive signals: use world.process')

  sendSignal(process, name)
  return true
}

/**
 * `process.exit`. The real function never returns, so this one always throws. In a user process the error is harmless:
 * the process has ended by then, and its errors are ignored. In a member or the scenario, the call fails the
 * simulation.
 */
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
