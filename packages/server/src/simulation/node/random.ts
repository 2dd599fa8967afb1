import { choose } from 'synod/internal/core'
import type { Process } from '../os/process.ts'

// Replacements for the random functions of `node:crypto`. `xIn(process, …)` is what `x(…)` does in that simulated
// process: it draws from the process's seeded generator.

/** `crypto.getRandomValues`. */
export function fillIn<View extends ArrayBufferView>(process: Process, view: View): View {
  const bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength)
  for (let i = 0; i < bytes.length; i++) bytes[i] = choose(process.random, 256)
  return view
}

type Done<Value> = (error: null, value: Value) => void

/** Returns the value, or passes it to the callback in a later event if there is one. */
function returnOrCallBack<Value>(process: Process, value: Value, done: Done<Value> | undefined): Value | undefined {
  if (done === undefined) return value

  process.post(() => done(null, value))
  return undefined
}

export function randomBytesIn(process: Process, size: number, done?: Done<Buffer>): Buffer | undefined {
  return returnOrCallBack(process, fillIn(process, Buffer.alloc(size)), done)
}

/** `crypto.randomFill` and `randomFillSync`. The offset and size count elements. */
export function randomFillIn(
  process: Process,
  target: ArrayBuffer | NodeJS.ArrayBufferView,
  ...values: (number | undefined | Done<unknown>)[]
): unknown {
  const view = ArrayBuffer.isView(target) ? target : new Uint8Array(target)
  const width = 'BYTES_PER_ELEMENT' in view ? view.BYTES_PER_ELEMENT : 1
  const length = view.byteLength / width

  const [offset = 0, size = length - offset] = values.filter((value) => typeof value !== 'function')
  if (!(offset >= 0 && size >= 0 && offset + size <= length))
    throw new RangeError(`An offset of ${offset} and a size of ${size} do not fit into ${length} elements`)

  fillIn(process, new Uint8Array(view.buffer, view.byteOffset + offset * width, size * width))
  const done = values.find((value) => typeof value === 'function')
  return returnOrCallBack(process, target, done)
}

export function randomIntIn(process: Process, ...values: (number | Done<number>)[]): number | undefined {
  // The arguments are `max`, or `min` and `max`.
  const [max = 0, min = 0] = values.filter((value) => typeof value === 'number').toReversed()
  if (!(max > min)) throw new RangeError(`The value of "max" must be greater than ${min}. Received ${max}`)

  const done = values.find((value) => typeof value === 'function')
  return returnOrCallBack(process, min + choose(process.random, max - min), done)
}

export function randomUuidIn(process: Process): string {
  const digits = fillIn(process, Buffer.alloc(15)).toString('hex')
  // The two fixed digits are the version and the variant.
  return digits.replace(/^(.{8})(.{4})(.{3})(.{3})/, '$1-$2-4$3-8$4-')
}

/** `crypto.randomUUIDv7`: 48 bits of time, the version digit 7, and the rest of a random UUID. */
export function timedUuidIn(process: Process): string {
  const time = Date.now().toString(16).padStart(12, '0')
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUuidIn(process).slice(15)}`
}
