import { AsyncResource } from 'node:async_hooks'
import type { EventLoop } from '../os/event-loop.ts'
import type { Handle, Process } from '../os/process.ts'
import { ReferencedObject } from './referenced.ts'

/** An immediate takes this long, so that time advances even in a program that polls with immediates. */
const immediateMs = 0.01

/** The last timer ID of each simulation. As in Node.js, a timer gets its ID only when it is converted to a number. */
const lastIds = new WeakMap<EventLoop, number>()

/**
 * What `setTimeout`, `setInterval` and `setImmediate` return in a simulated process. It follows its machine's clock.
 */
export class Timer extends ReferencedObject implements Handle {
  id: number | undefined
  /** The caller's asynchronous context. It is not kept for members, which need none and set most of the timers. */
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

  refresh(): this {
    if (this.isCleared) return this

    this.due = this.process.host.clock.now() + this.delay
    this.process.handles.add(this)
    this.clockChanged()
    return this
  }

  /** Schedules the timer for its due time, at the clock's current speed. */
  clockChanged(): void {
    const { process } = this
    const { clock, rate } = process.host
    const generation = ++this.generation

    const worldDelay = (this.due - clock.now()) / rate
    process.loop.schedule.at(clock.worldTime + worldDelay, () => {
      if (generation === this.generation) process.enter(() => this.fire(generation), this.scope)
    })
  }

  private fire(generation: number): void {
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

function withArguments(callback: Callback, values: unknown[]): () => void {
  if (typeof callback !== 'function') throw new TypeError('The "callback" argument must be of type function')
  if (values.length === 0) return callback
  return function (this: Timer) {
    callback.apply(this, values)
  }
}

/** Like Node.js, uses 1 ms for any delay that is out of range. */
function delayOf(given: unknown): number {
  const delay = Number(given)
  return delay >= 1 && delay < 2 ** 31 ? delay : 1
}

export function setTimeoutIn(process: Process, callback: Callback, delay?: number, ...values: unknown[]): Timer {
  return new Timer(process, withArguments(callback, values), delayOf(delay))
}

export function setIntervalIn(process: Process, callback: Callback, delay?: number, ...values: unknown[]): Timer {
  return new Timer(process, withArguments(callback, values), delayOf(delay), true)
}

export function setImmediateIn(process: Process, callback: Callback, ...values: unknown[]): Timer {
  return new Timer(process, withArguments(callback, values), immediateMs)
}

/** Clears a simulated timer, given as an object or an ID. Returns false if it is none, and may thus be a real one. */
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

interface WaitOptions {
  readonly signal?: AbortSignal | undefined
  readonly ref?: boolean | undefined
}

/** Resolves with the value after the delay, or rejects as Node.js does if the signal is aborted. */
async function wait<Value>(process: Process, delay: number, value: Value, options: WaitOptions = {}): Promise<Value> {
  const { signal, ref = true } = options
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      timer.close()
      const error = new Error('The operation was aborted', { cause: signal?.reason })
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }))
    }

    const fire = (): void => {
      signal?.removeEventListener('abort', abort)
      resolve(value)
    }

    const timer = new Timer(process, fire, delay)
    if (!ref) timer.unref()

    if (signal?.aborted === true) abort()
    else signal?.addEventListener('abort', abort, { once: true })
  })
}

/** `setTimeout` of `node:timers/promises`. */
export function sleepIn(process: Process, delay?: number, value?: unknown, options?: WaitOptions): Promise<unknown> {
  return wait(process, delayOf(delay), value, options)
}

/** `setImmediate` of `node:timers/promises`. */
export function yieldIn(process: Process, value?: unknown, options?: WaitOptions): Promise<unknown> {
  return wait(process, immediateMs, value, options)
}

/** `setInterval` of `node:timers/promises`. A consumer that has fallen behind gets the missed ticks at once. */
export async function* ticksIn(
  process: Process,
  delay?: number,
  value?: unknown,
  options?: WaitOptions,
): AsyncGenerator {
  const { clock } = process.host
  for (let due = clock.now() + delayOf(delay); ; due += delayOf(delay))
    yield await wait(process, Math.max(0, due - clock.now()), value, options)
}

/** `AbortSignal.timeout`. */
export function timeoutSignalIn(process: Process, delay: number): AbortSignal {
  const controller = new AbortController()
  const abort = (): void =>
    controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
  setTimeoutIn(process, abort, delay).unref()
  return controller.signal
}
