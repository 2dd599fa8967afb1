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
  readonly bottlenecks: VirtualBottlenecks
  readonly speeds: Speeds
  readonly draws: Draws
  readonly timeline: Timeline
  /** Every revision that the members have applied. */
  readonly history: StoreHistory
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

/** Ephemeral ports are assigned in rising order, from just above this one. */
const ephemeralPortBase = 32_767
const portMax = 65_535

/**
 * A simulated machine with its own address, clock and disk. Each member, each `world.process` and the scenario has one.
 * It runs one program under a supervisor, which starts a new `Process` after every crash or exit.
 */
export class Machine implements Host {
  readonly site: Site
  readonly name: string
  readonly address: string
  readonly clock: VirtualClock
  readonly storage: Storage
  // `Host` describes `powerFailures`, `slowReads` and `wallOffset`, which the faults set.
  powerFailures = 0
  slowReads = 0
  /** Whether the process has been asked to exit. */
  isStopping = false
  wallOffset = 0
  /** The latest process, which may have ended. */
  process: Process
  private readonly program: Program
  /** Its position among the machines, from 1. Its address and its process IDs are made from it. */
  private readonly number: number
  private starts = 0
  /** The number of reasons why the program must not be started. */
  private outages = 0
  private hasMainReturned = false
  /** The program had finished before a crash, so it is not started again. */
  private isRetired = false
  private lastPort = ephemeralPortBase
  /** The clock drifts that are active. The latest one applies. */
  private readonly drifts: { readonly rate: number }[] = []

  constructor(site: Site, name: string, program: Program) {
    const number = site.machines.size + 1
    this.number = number
    this.site = site
    this.name = name
    this.address = `10.0.${number >> 8}.${number & 255}`
    this.clock = new VirtualClock(site.loop.schedule, 0, () => undefined)
    this.storage = new Storage(site.draws.for(`disk of ${name}`), site.speeds.ofDisk(name))
    this.program = program
    this.process = this.start()
  }

  private start(): Process {
    this.starts++
    const random = this.site.draws.for(`process ${this.starts} of ${this.name}`)
    const process = new Process(this.site.loop, this, random)
    this.hasMainReturned = false
    this.isStopping = false

    const returned = (): void => {
      if (process.isAlive) this.hasMainReturned = true
    }
    process.post(() => void this.program.main(process).then(returned, (error: unknown) => process.fail(error)))
    return process
  }

  /** Whether the program has run to its end, and left nothing open that would keep Node.js running. */
  get isFinished(): boolean {
    if (this.isRetired) return true

    return this.hasMainReturned && !this.isStopping && this.process.isAlive && !this.process.isHeld
  }

  /** The ID of the latest process. It is above Linux's maximum, so it never names a real process. */
  get pid(): number {
    return 5_000_000 + 10_000 * this.number + this.starts
  }

  freePort(): number {
    if (this.lastPort === portMax) this.lastPort = ephemeralPortBase
    return ++this.lastPort
  }

  /** Ends the process. The supervisor starts a new one after a moment. */
  exit(): void {
    this.process.kill()
    this.site.loop.schedule.after(restartMs, this.keepDown())
  }

  /** Kills the process. Like `terminate`, `losePower` and `drift`, it returns the function that ends the fault. */
  crash(): () => void {
    // Even a finished process may have code that waits for a shared promise.
    this.isRetired = this.isFinished
    this.process.kill()
    return this.keepDown()
  }

  /** Asks the program to exit, as SIGTERM does. A program that has finished can no longer react, and is killed. */
  terminate(): () => void {
    if (this.isFinished) return this.crash()

    this.program.terminate(this.process)
    return this.keepDown()
  }

  losePower(): () => void {
    this.powerFailures++
    const restart = this.crash()
    this.storage.losePower()

    return () => {
      this.powerFailures--
      this.site.network.retransmit()
      restart()
    }
  }

  drift(rate: number): () => void {
    const drift = { rate }
    const apply = (): void => {
      this.clock.drift(this.rate)
      for (const handle of this.process.handles) handle.clockChanged?.()
    }

    this.drifts.push(drift)
    apply()

    return () => {
      this.drifts.splice(this.drifts.indexOf(drift), 1)
      apply()
    }
  }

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

/** Every process runs on a `Machine`. `Host` exists only so that process.ts does not have to import this module. */
export function machineOf(process: Process): Machine {
  return process.host as Machine
}
