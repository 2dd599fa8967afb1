import { VirtualClock } from 'synod/internal/simulator'
import type { Draws, VirtualBottlenecks } from 'synod/internal/simulator'
import type { StoreHistory } from '../timeline/store-history.ts'
import type { Timeline } from '../timeline/timeline.ts'
import type { EventLoop } from './event-loop.ts'
import type { Network } from './network.ts'
import { Process } from './process.ts'
import type { Host } from './process.ts'
import type { Speeds } from './speeds.ts'
import { Storage } from './storage.ts'

/** What the machines of one simulation share. */
export interface Site {
  readonly loop: EventLoop
  readonly network: Network
  /** The links and disks that were made slow for this run. */
  readonly bottlenecks: VirtualBottlenecks
  readonly speeds: Speeds
  /** Derives a separate random generator for each purpose from the run's seed. */
  readonly draws: Draws
  /** The log of events that a failed run prints. */
  readonly timeline: Timeline
  /** Every revision of the key-value store that the cluster's members have applied. */
  readonly history: StoreHistory
  /** All machines, by name. */
  readonly machines: Map<string, Machine>
  /** Each host's first call that changed a real file or ran a real program. */
  readonly sideEffects: Map<string, string>
}

/** The program of a machine. */
export interface Program {
  /** Called in each new process. */
  main(process: Process): Promise<void>
  /** Asks the process to exit, as SIGTERM does. It is called from outside the process, which may be paused. */
  terminate(process: Process): void
}

/** How long the supervisor waits before it restarts a program that has exited, in milliseconds. */
const restartMs = 1000

/** The ports of outgoing connections, or "ephemeral" ports, are assigned in rising order from just above this one. */
const ephemeralPortBase = 32_767
const portMax = 65_535

/** Linux's process IDs end at about 4.2 million. Simulated ones lie above that, so none names a real process. */
const pidBase = 5_000_000
const pidsPerMachine = 10_000

/**
 * A simulated machine with its own address, clock and disk. Every cluster member has one, and so have the test's main
 * function and each process that it starts.
 *
 * The machine runs one program, and acts as its supervisor: after a crash or an exit, it starts the program again in a
 * new `Process`. An "outage" keeps the program down, and the last outage to end restarts it:
 *
 *     exit        The outage lasts one second.
 *     crash       The process is killed, and the outage lasts until the fault ends.
 *     terminate   The process is asked to exit. It is not restarted before it has exited and the fault has ended.
 *
 * The exception is a program that has already finished its work when a fault hits it. It is "retired", and stays down.
 *
 * The methods `crash`, `terminate`, `losePower` and `drift` each begin a fault, and return the function that ends it.
 * Faults may overlap, which is why several fields are counters rather than flags.
 */
export class Machine implements Host {
  readonly site: Site
  readonly name: string
  readonly address: string
  readonly clock: VirtualClock
  readonly storage: Storage
  readonly cpuBytesPerMs: number
  /** The number of power failures in effect. */
  powerFailures = 0
  /** The number of faults in effect that make the process read slowly from its sockets. */
  slowReads = 0
  /** Whether the process has been asked to exit. */
  isStopping = false
  /** How far the wall clock is ahead of `clock`, in milliseconds. */
  wallOffset = 0
  /** The latest process, which may have ended. */
  process: Process
  private readonly program: Program
  /** Its position among the machines, from 1. Its address and its process IDs are made from it. */
  private readonly number: number
  /** How many processes the machine has started. */
  private starts = 0
  /** The number of faults and restart delays in effect. The program starts again only when none is left. */
  private outages = 0
  /** Whether `main` has returned in the latest process. Its timers and sockets may still keep that process running. */
  private hasMainReturned = false
  /** Set if a crash hits a program that has already finished its work. Such a program is not started again. */
  private isRetired = false
  private lastPort = ephemeralPortBase
  /** The clock drifts in effect. The latest one applies. They are objects so that equal rates can be told apart. */
  private readonly drifts: { readonly rate: number }[] = []

  constructor(site: Site, name: string, program: Program) {
    const number = site.machines.size + 1
    this.number = number
    this.site = site
    this.name = name
    // The number makes up the last two bytes of the address.
    this.address = `10.0.${number >> 8}.${number & 255}`
    // Timers here are events in the schedule, so the clock's own alarm is never set, and needs no callback.
    this.clock = new VirtualClock(site.loop.schedule, /* skew */ 0, () => undefined)
    this.storage = new Storage(site.draws.for(`disk of ${name}`), site.speeds.ofDisk(name))
    this.cpuBytesPerMs = site.speeds.ofCpu(name)
    this.program = program
    this.process = this.start()
  }

  private start(): Process {
    this.starts++
    const random = this.site.draws.for(`process ${this.starts} of ${this.name}`)
    const process = new Process(this.site.loop, this, random)
    this.hasMainReturned = false
    this.isStopping = false

    const onReturn = (): void => {
      // A process that has crashed in the meantime must not speak for its successor.
      if (process.isAlive) this.hasMainReturned = true
    }
    const onError = (error: unknown): void => process.fail(error)
    process.post(() => void this.program.main(process).then(onReturn, onError))
    return process
  }

  /** Whether the program has run to its end, and left nothing open that would keep Node.js running. */
  get isFinished(): boolean {
    if (this.isRetired) return true

    // A process that was killed or asked to exit has been interrupted, and has not finished by itself.
    const wasInterrupted = this.isStopping || !this.process.isAlive
    return this.hasMainReturned && !wasInterrupted && !this.process.hasOpenHandles
  }

  /** The ID of the latest process. */
  get pid(): number {
    return pidBase + pidsPerMachine * this.number + this.starts
  }

  nextEphemeralPort(): number {
    if (this.lastPort === portMax) this.lastPort = ephemeralPortBase
    return ++this.lastPort
  }

  /** Ends the process. The supervisor starts a new one after a moment. */
  exit(): void {
    this.process.kill()
    const allowRestart = this.keepDown()
    this.site.loop.schedule.after(restartMs, allowRestart)
  }

  /** Kills the process at once. If its program had already finished, it is not started again. */
  crash(): () => void {
    this.isRetired = this.isFinished
    // Kill even a finished process. It may still wait for a promise that another process could resolve.
    this.process.kill()
    return this.keepDown()
  }

  /** Asks the program to exit, as SIGTERM does. A program that has finished can no longer react, and is killed. */
  terminate(): () => void {
    if (this.isFinished) return this.crash()

    this.program.terminate(this.process)
    return this.keepDown()
  }

  /** Like `crash`, but the disk also loses its unsynced writes, and the machine drops all packets. */
  losePower(): () => void {
    this.powerFailures++
    const allowRestart = this.crash()
    this.storage.losePower()

    return () => {
      this.powerFailures--
      this.site.network.retryDroppedPackets()
      allowRestart()
    }
  }

  /** Makes the machine's clock run at `rate` times its true speed. */
  drift(rate: number): () => void {
    const drift = { rate }
    const apply = (): void => {
      this.clock.drift(this.rate)
      // Pending timers are now due at another moment.
      for (const handle of this.process.handles) handle.clockChanged?.()
    }

    this.drifts.push(drift)
    apply()

    return () => {
      this.drifts.splice(this.drifts.indexOf(drift), 1)
      apply()
    }
  }

  /** The current speed of the clock. 1 is the true speed. */
  get rate(): number {
    return this.drifts.at(-1)?.rate ?? 1
  }

  /** Keeps the program from starting until the returned function is called, and all other outages have ended too. */
  private keepDown(): () => void {
    this.outages++

    return () => {
      this.outages--
      if (this.outages === 0 && !this.process.isAlive && !this.isRetired) this.process = this.start()
    }
  }
}

/**
 * The machine on which a process runs. The cast is safe, because every `host` is a `Machine`. The narrower type `Host`
 * exists only to avoid an import cycle.
 */
export function machineOf(process: Process): Machine {
  return process.host as Machine
}
