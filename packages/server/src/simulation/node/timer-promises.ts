import type { Process } from '../os/process.ts'
import { delayOf, immediateMs, setTimeoutIn, Timer } from './timers.ts'

// The functions of `node:timers/promises`, and `AbortSignal.timeout`, in a simulated process. Each takes that process
// before the arguments of the original.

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
  for (let due = clock.now() + delayOf(delay); ; due += delayOf(delay)) {
    const remaining = Math.max(0, due - clock.now())
    yield await wait(process, remaining, value, options)
  }
}

/** `AbortSignal.timeout`. */
export function timeoutSignalIn(process: Process, delay: number): AbortSignal {
  const controller = new AbortController()
  const abort = (): void =>
    controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'))
  setTimeoutIn(process, abort, delay).unref()
  return controller.signal
}
