import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks'
import type { RandomState } from 'synod/internal/core'
import type { VirtualClock } from 'synod/internal/simulator'
import type { EventLoop } from './event-loop.ts'
import { useExitCodeOf } from './exit-code.ts'
import type { ExitCode } from './exit-code.ts'
import { scenarioHost } from './speeds.ts'

/** The machine on which a process runs. It outlives its processes. */
export interface Host {
  readonly name: string
  readonly address: string
  readonly clock: VirtualClock
  /** The speed of `clock` relative to world time, the simulation's true time. It is 1 unless the clock drifts. */
  readonly rate: number
  /** How many bytes its CPU handles in a millisecond. It is Infinity if computation takes no time. */
  readonly cpuBytesPerMs: number
  /** While this is above zero, the machine has no power. */
  powerFailures: number
  /** While this is above zero, the machine's processes read slowly from their sockets. */
  slowReads: number
  /** How far the wall clock is ahead of `clock`, in milliseconds. */
  wallOffset: number
}

/** A timer, socket or thread that a process has open. */
export interface Handle {
  /** For reports, such as "a timer of 100 ms". */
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
 * One run of a program on a simulated machine, from its start until it exits or is killed.
 *
 * All simulated processes share one real thread, so we cannot really pause or kill one. Instead, every callback into a
 * program's code goes through `enter`. That method holds the callback back while the process is paused, drops it once
 * the process has ended, and otherwise runs it with `running` set to this process.
 *
 * There are three kinds of process: cluster members, the scenario (the test's main function), and user processes, which
 * the scenario starts with `world.process`.
 */
export class Process {
  readonly loop: EventLoop
  readonly host: Host
  readonly random: RandomState
  readonly handles: Set<Handle> = new Set()
  isAlive = true
  /** True for the scenario and for user processes, and false for members. */
  runsUserCode = false
  /** All processes share the real `process.exitCode`. This one's value is saved here while other code is running. */
  exitCode: ExitCode
  /** Receives the exceptions that its code does not catch. */
  onUncaught: (error: unknown) => void = (error) => this.fail(error)
  /** An asynchronous context in which `running` is this process. Entering it is much faster than `running.run`. */
  private readonly scope = running.run(this, () => new AsyncResource('SimulatedProcess'))
  /** The number of pauses that are in effect. They may overlap. */
  private pauses = 0
  /**
   * The number of this process's latest callback. `loop.callbacks` counts the callbacks of all processes, so the two
   * are equal until another callback begins. A pause resets this to undefined, because it interrupts the callback.
   */
  private ownCallbackNumber: number | undefined
  /** The callbacks that became due during a pause, oldest first. */
  private readonly deferred: (() => void)[] = []

  constructor(loop: EventLoop, host: Host, random: RandomState) {
    this.loop = loop
    this.host = host
    this.random = random
  }

  /** Whether it is neither a member nor the scenario. */
  get isUserProcess(): boolean {
    return this.runsUserCode && this.host.name !== scenarioHost
  }

  /** Runs the callback as an event of its own, after `delay` milliseconds of world time. */
  post(callback: () => void, delay = 0): void {
    this.loop.schedule.after(delay, () => this.enter(callback))
  }

  /**
   * Runs the callback now, or queues it if the process is paused or is still catching up after a pause.
   *
   * As in Node.js, the promise reactions of one callback must run before the next callback. They get their turn only
   * between two events of the simulation's loop, so each callback needs an event of its own. While the process
   * `canRun`, call this method only from such an event, and only once. `post` takes care of that.
   */
  enter(callback: () => void, scope: AsyncResource = this.scope): void {
    if (!this.isAlive) return

    if (this.pauses > 0 || this.deferred.length > 0) this.deferred.push(() => this.call(callback, scope))
    else this.call(callback, scope)
  }

  /**
   * Whether the process's code may run now. It may not while the process is paused, or after it has ended.
   *
   * After a pause, the process catches up on its `deferred` callbacks, and new work must wait behind them. But a
   * deferred callback that has begun may finish, together with its promise reactions, although others are still queued.
   * Suppose that the callbacks A and B became due during a pause:
   *
   *     moment                                         canRun
   *     the pause has ended, and A and B are queued    false
   *     A or its promise reactions are running         true
   *     another process runs before B                  false
   *     B has left the queue                           true
   */
  get canRun(): boolean {
    if (!this.isAlive || this.pauses > 0) return false

    const isInOwnCallback = this.ownCallbackNumber === this.loop.callbacks
    return this.deferred.length === 0 || isInOwnCallback
  }

  private call(callback: () => void, scope: AsyncResource): void {
    this.ownCallbackNumber = ++this.loop.callbacks
    // Switch the real `process.exitCode` to this process's value.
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
    this.ownCallbackNumber = undefined

    return () => {
      this.pauses--
      this.catchUp()
    }
  }

  /** Lets the current callback take `time` simulated milliseconds. The process runs no other in the meantime. */
  spend(time: number): void {
    if (time === 0) return

    // Spending moves only this machine's clock ahead. The process is then paused until the world has reached that time.
    const { clock } = this.host
    clock.spend(time)
    const busyUntil = clock.worldTime
    const resume = this.pause()
    this.loop.schedule.at(busyUntil, resume)
  }

  /** Lets the current callback take as long as the machine's CPU needs for this many bytes. */
  spendOnBytes(bytes: number): void {
    this.spend(bytes / this.host.cpuBytesPerMs)
  }

  /** Runs the deferred callbacks, one per event. It stops when none is left, or the process is paused again or ends. */
  private catchUp(): void {
    this.loop.schedule.after(0, () => {
      const call = this.isAlive && this.pauses === 0 ? this.deferred.shift() : undefined
      if (call === undefined) return

      call()
      this.catchUp()
    })
  }

  /** Whether an open timer, socket or thread would keep a real Node.js process from exiting. */
  get hasOpenHandles(): boolean {
    return [...this.handles].some((handle) => handle.hasRef())
  }

  kill(): void {
    this.isAlive = false
    for (const handle of this.handles) handle.abandon?.()
    this.handles.clear()
  }
}
