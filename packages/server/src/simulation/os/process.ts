import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import type { RandomState } from 'synod/internal/core'
import type { VirtualClock } from 'synod/internal/simulator'
import type { EventLoop } from './event-loop.ts'
import { useExitCodeOf } from './exit-code.ts'
import type { ExitCode } from './exit-code.ts'
import { scenarioHost } from './speeds.ts'

/** What processes share with others that run, or have run, on the same machine. */
export interface Host {
  readonly name: string
  readonly address: string
  readonly clock: VirtualClock
  /** How many milliseconds pass on `clock` in one of the world's. */
  readonly rate: number
  /** While this is above zero, the machine has no power. */
  powerFailures: number
  /** While this is above zero, the machine's processes read slowly from their sockets. */
  slowReads: number
  /** How far the wall clock is ahead of `clock`, in milliseconds. */
  wallOffset: number
}

/** A timer, socket or thread that a process has open. */
export interface Handle {
  readonly description: string
  /** Whether it keeps the process alive. */
  hasRef(): boolean
  /** Its process has ended. This must not call the process's code. */
  abandon?(): void
  /** The speed of its machine's clock has changed. */
  clockChanged?(): void
}

/** The simulated process whose code is running. It is empty in the test runner and in other tests. */
export const running: AsyncLocalStorage<Process> = new AsyncLocalStorage()

/**
 * One run of a program on a simulated machine, from its start until it exits or is killed. All simulated processes
 * share one real thread. Every callback into a program's code goes through here, so that it waits while the process is
 * paused, is dropped once the process has ended, and finds its process in `running`.
 */
export class Process {
  readonly loop: EventLoop
  readonly host: Host
  readonly random: RandomState
  readonly handles: Set<Handle> = new Set()
  isAlive = true
  /** True for the scenario and its processes, and false for members. */
  runsUserCode = false
  /** Its `process.exitCode`, while another process or the test is running. */
  exitCode: ExitCode
  /** Receives the exceptions that its code does not catch. */
  onUncaught: (error: unknown) => void = (error) => this.fail(error)
  /** Entering a prepared context is much faster than `running.run`. */
  private readonly scope = running.run(this, () => new AsyncResource('SimulatedProcess'))
  /** The number of pauses that are in effect. They may overlap. */
  private pauses = 0
  /** The value of `loop.callbacks` at its latest callback. Undefined if it has had none since it was last paused. */
  private lastCallback: number | undefined
  /** The callbacks that became due during a pause, oldest first. */
  private readonly deferred: (() => void)[] = []

  constructor(loop: EventLoop, host: Host, random: RandomState) {
    this.loop = loop
    this.host = host
    this.random = random
  }

  /** Whether it was started with `world.process`, and is thus neither a member nor the scenario. */
  get isUserProcess(): boolean {
    return this.runsUserCode && this.host.name !== scenarioHost
  }

  /** Runs the callback as an event of its own, after `delay` milliseconds of world time. */
  post(callback: () => void, delay = 0): void {
    this.loop.schedule.after(delay, () => this.enter(callback))
  }

  /**
   * Runs the callback now, or when the process resumes. Each callback's promise reactions must run before the next
   * callback. So while the process `canRun`, only an event of the loop may call this, and only once per event.
   */
  enter(callback: () => void, scope: AsyncResource = this.scope): void {
    if (!this.isAlive) return

    if (this.pauses > 0 || this.deferred.length > 0) this.deferred.push(() => this.call(callback, scope))
    else this.call(callback, scope)
  }

  /** Whether its code may run now. After a pause, new callbacks queue behind those that it has missed. */
  get canRun(): boolean {
    if (!this.isAlive || this.pauses > 0) return false

    const isInOwnCallback = this.lastCallback === this.loop.callbacks
    return this.deferred.length === 0 || isInOwnCallback
  }

  private call(callback: () => void, scope: AsyncResource): void {
    this.lastCallback = ++this.loop.callbacks
    useExitCodeOf(this)

    try {
      scope.runInAsyncScope(callback)
    } catch (error) {
      scope.runInAsyncScope(() => this.onUncaught(error))
    }
  }

  /** Fails the simulation, unless the process has ended. */
  fail(error: unknown): void {
    if (this.isAlive) this.loop.fail(error, this.host.name)
  }

  /** Pauses the process at once, and returns the function that resumes it. */
  pause(): () => void {
    this.pauses++
    this.lastCallback = undefined

    return () => {
      this.pauses--
      this.catchUp()
    }
  }

  /** Lets the current callback take `time` simulated milliseconds. The process runs no other in the meantime. */
  spend(time: number): void {
    if (time === 0) return

    const { clock } = this.host
    clock.spend(time)
    this.loop.schedule.at(clock.worldTime, this.pause())
  }

  /** Runs the deferred callbacks, one per event. */
  private catchUp(): void {
    this.loop.schedule.after(0, () => {
      const call = this.isAlive && this.pauses === 0 ? this.deferred.shift() : undefined
      if (call === undefined) return

      call()
      this.catchUp()
    })
  }

  /** Whether Node.js would keep the process running. */
  get isHeld(): boolean {
    return [...this.handles].some((handle) => handle.hasRef())
  }

  kill(): void {
    this.isAlive = false
    for (const handle of this.handles) handle.abandon?.()
    this.handles.clear()
  }
}
