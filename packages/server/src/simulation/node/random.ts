import { choose } from 'synod/internal/core'
import type { Process } from '../os/process.ts'

// Deterministic replacements for the random functions of `node:crypto`. `xIn(process, …)` is what `x(…)` does in that
// simulated process. All of them draw from `process.random`, its seeded generator.

/** `crypto.getRandomValues`. */
export function fillIn<View extends ArrayBufferView>(process: Process, view: View): View {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength)
  for (let i = 0; i < bytes.length; i++) bytes[i] = choose(process.random, 256)
  return view
}

type Done<Value> = (error: null, value: Value) => void

/** These functions return their result, unless they are given a callback. That gets the result in a later event. */
function returnOrCallBack<Value>(process: Process, value: Value, done: Done<Value> | undefined): Value | undefined {
  if (done === undefined) return value

  process.post(() => done(null, value))
  return undefined
}

export function randomBytesIn(process: Process, size: number, done?: Done<Buffer>): Buffer | undefined {
  return returnOrCallBack(process, fillIn(process, Buffer.alloc(size)), done)
}

/**
 * `crypto.randomFill` and `randomFillSync`. `values` are `offset`, `size` and a callback, all optional. The offset and
 * the size count the elements of a typed array, not its bytes.
 */
export function randomFillIn(
  process: Process,
  target: ArrayBuffer | NodeJS.ArrayBufferView,
  ...values: (number | undefined | Done<unknown>)[]
): unknown {
  const view = ArrayBuffer.isView(target) ? target : new Uint8Array(target)
  const bytesPerElement = 'BYTES_PER_ELEMENT' in view ? view.BYTES_PER_ELEMENT : 1
  const length = view.byteLength / bytesPerElement

  const [offset = 0, size = length - offset] = values.filter((value) => typeof value !== 'function')
  if (!(offset >= 0 && size >= 0 && offset + size <= length))
    throw new RangeError(`An offset of ${offset} and a size of ${size} do not fit into ${length} elements`)

  fillIn(process, new Uint8Array(view.buffer, view.byteOffset + offset * bytesPerElement, size * bytesPerElement))
  const done = values.find((value) => typeof value === 'function')
  return returnOrCallBack(process, target, done)
}

/** `crypto.randomInt([min,] max[, callback])`. */
export function randomIntIn(process: Process, ...values: (number | Done<number>)[]): number | undefined {
  const bounds = values.filter((value) => typeof value === 'number')
  const max = bounds.at(-1) ?? 0
  const min = bounds.at(-2) ?? 0
  if (!(max > min)) throw new RangeError(`The value of "max" must be greater than ${min}. Received ${max}`)

  const done = values.find((value) => typeof value === 'function')
  return returnOrCallBack(process, min + choose(process.random, max - min), done)
}

/** `crypto.randomUUID`. The format is `xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx`, with version 4 and variant 8. */
export function randomUuidIn(process: Process): string {
  // 15 bytes give the 30 random digits.
  const digits = fillIn(process, Buffer.alloc(15)).toString('hex')
  return digits.replace(/^(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-')
}

/** `crypto.randomUUIDv7`: 48 bits of time, the version digit 7, and the rest of a random UUID. */
export function timedUuidIn(process: Process): string {
  const time = Date.now().toString(16).padStart(12, '0')
  const digitsAfterVersion = randomUuidIn(process).slice('xxxxxxxx-xxxx-4'.length)
  return `${time.slice(0, 8)}-${time.slice(8)}-7${digitsAfterVersion}`
}
