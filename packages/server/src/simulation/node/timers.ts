import { AsyncResource } from 'node:async_hooks'
import type { EventLoop } from '../os/event-loop.ts'
import type { Handle, Process } from '../os/process.ts'
import { ReferencedObject } from './referenced.ts'

// Timers in a simulated process. `xIn(process, …)` is what Node.js's `x(…)` does in that process.
//
// Two clocks are involved. The simulation schedules its events in "world time". A timer's delay is measured on the
// clock of its machine (`process.host`), which a fault can make run faster or slower than world time.

/** An immediate takes this long. If it took no time, a program that polls with immediates would stop the clock. */
export const immediateMs = 0.01

/** The last timer ID that each simulation has given out. */
const lastIds = new WeakMap<EventLoop, number>()

/**
 * What `setTimeout`, `setInterval` and `setImmediate` return. It has the methods of Node.js's `Timeout`, of which the
 * base class supplies `ref` and `unref`. While it is pending, it is among the `handles` of its process.
 */
export class Timer extends ReferencedObject implements Handle {
  /** As in Node.js, a timer gets an ID only when the program converts it to a number. */
  id: number | undefined
  /**
   * The asynchronous context in which the timer was set, so that a user's `AsyncLocalStorage` works in the callback.
   * Cluster members do not need that, and set most of the timers, so they are spared the cost.
   */
  private readonly scope: AsyncResource | undefined
  private readonly process: Process
  private readonly callback: () => void
  private readonly delay: number
  private readonly repeats: boolean
  /** The time on the machine's clock at which it fires. */
  private due = 0
  /**
   * A scheduled event cannot be withdrawn. So this number rises whenever the timer is rescheduled or closed, and an
   * event that carries an older number is ignored.
   */
  private generation = 0
  private isCleared = false

  constructor(process: Process, callback: () => void, delay: number, repeats = false) {
    super()
    this.scope = process.runsUserCode ? new AsyncResource('SimulatedTimer') : undefined
    this.process = process
    this.callback = callback
    this.delay = delay
    this.repeats = repeats
    this.refresh()
  }

  get description(): string {
    return `${this.repeats ? 'an interval' : 'a timer'} of ${this.delay} ms`
  }

  /** Starts the delay anew, from now. */
  refresh(): this {
    if (this.isCleared) return this

    this.due = this.process.host.clock.now() + this.delay
    this.process.handles.add(this)
    this.schedule()
    return this
  }

  /** The machine's clock has changed its speed, so the due time now falls on another world time. */
  clockChanged(): void {
    this.schedule()
  }

  /** Schedules the event that fires the timer, in place of any earlier one. */
  private schedule(): void {
    const { process } = this
    const { clock, rate } = process.host
    const generation = ++this.generation

    // At a rate of 2, the machine's clock covers the remaining time in half as much world time.
    const worldDelay = (this.due - clock.now()) / rate
    process.loop.schedule.at(clock.worldTime + worldDelay, () => {
      if (generation === this.generation) process.enter(() => this.fire(generation), this.scope)
    })
  }

  private fire(generation: number): void {
    // Check again: `enter` waits while the process is paused, and a callback ahead of ours may have cleared the timer.
    if (generation !== this.generation) return

    if (this.repeats) this.refresh()
    else this.process.handles.delete(this)
    this.callback()
  }

  close(): this {
    this.isCleared = true
    this.generation++
    this.process.handles.delete(this)
    return this
  }

  [Symbol.toPrimitive](): number {
    if (this.id !== undefined) return this.id

    const { loop } = this.process
    this.id = (lastIds.get(loop) ?? 0) + 1
    lastIds.set(loop, this.id)
    return this.id
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

type Callback = (...values: unknown[]) => void

/** Validates the callback, and binds its arguments. As in Node.js, the callback's `this` is the timer. */
function withArguments(callback: Callback, values: unknown[]): () => void {
  if (typeof callback !== 'function') throw new TypeError('The "callback" argument must be of type function')
  if (values.length === 0) return callback
  return function (this: Timer) {
    callback.apply(this, values)
  }
}

/** Like Node.js, uses 1 ms for any delay that is out of range. */
export function delayOf(given: unknown): number {
  const delay = Number(given)
  return delay >= 1 && delay < 2 ** 31 ? delay : 1
}

export function setTimeoutIn(process: Process, callback: Callback, delay?: number, ...values: unknown[]): Timer {
  return new Timer(process, withArguments(callback, values), delayOf(delay))
}

export function setIntervalIn(process: Process, callback: Callback, delay?: number, ...values: unknown[]): Timer {
  const repeats = true
  return new Timer(process, withArguments(callback, values), delayOf(delay), repeats)
}

export function setImmediateIn(process: Process, callback: Callback, ...values: unknown[]): Timer {
  return new Timer(process, withArguments(callback, values), immediateMs)
}

/**
 * Clears a simulated timer, given as an object or as the ID of one of the process's timers. Returns false if the value
 * is not a simulated timer. It may then be a real one, which the caller must clear.
 */
export function clearTimer(process: Process | undefined, timer: unknown): boolean {
  let found = timer
  if (typeof timer === 'number' || typeof timer === 'string') {
    const handles = [...(process?.handles ?? [])]
    found = handles.find((handle) => handle instanceof Timer && handle.id === Number(timer))
  }
  if (!(found instanceof Timer)) return false

  found.close()
  return true
}
