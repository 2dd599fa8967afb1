/**
 * Makes the random functions of `crypto`, and `Temporal.Now`, return the same values on every member while `apply`
 * runs.
 *
 * Each function is replaced by a wrapper that first calls the original, which checks the arguments. Outside of a
 * command, the wrapper returns the original's result. Inside one, it returns a value that is derived from the command's
 * seed or time. The wrappers stay installed, because updating the named imports of a built-in module is slow.
 *
 * @module
 */
import { commandDraws, commandTime } from './command-scope.ts'
import type { Draws } from './draws.ts'

/** The parts of Node.js that this file uses. They are passed in, because a simulation may also run in a browser. */
export interface NodeModules {
  readonly crypto: object
  readonly syncBuiltinESMExports: () => void
}

/**
 * If `getRandomValues` or `randomFillSync` is given a buffer of at least this size, the buffer keeps its truly random
 * bytes even inside a command, because it is probably a pool. Libraries such as nanoid fill a pool once, and take IDs
 * from it later. If a command filled the pool from its seed, all members would go on to generate the same IDs outside
 * of `apply`.
 *
 * The limit lies above keys and salts, which have up to 64 bytes, and below nanoid's smallest pool, which holds 16 IDs.
 */
const poolBytesMin = 65

const wrappers = new WeakSet<object>()
/**
 * The number of wrapper calls on the stack. Wrappers can be nested: if other code wraps one of ours, the next member to
 * start does not recognize the function, and wraps it again. Only the outermost wrapper replaces the result, so that
 * one call draws one value.
 */
let wrappedCallDepth = 0

/** Wraps the functions that are not wrapped yet. */
export function wrapPlatform(node: NodeModules | undefined): void {
  const webCrypto = Object.getPrototypeOf(globalThis.crypto) as object
  wrapRandom(webCrypto, 'randomUUID', (draws) => drawUuid(draws, 4))
  wrapRandom(webCrypto, 'getRandomValues', fillUnlessPool)
  wrapTemporal()

  // The rest is only for Node.js, and is skipped if an earlier member of this process has done it.
  if (node === undefined || wrappers.has(Reflect.get(node.crypto, 'randomUUID') as object)) return
  wrapRandom(node.crypto, 'randomUUID', (draws) => drawUuid(draws, 4))
  wrapRandom(node.crypto, 'randomUUIDv7', (draws) => drawUuid(draws, 7))
  wrapRandom(node.crypto, 'randomBytes', (draws, bytes: Uint8Array) => draws.fill('bytes', bytes))
  wrapRandom(node.crypto, 'randomFillSync', fillUnlessPool)
  wrapRandom(node.crypto, 'randomInt', drawInteger)
  node.syncBuiltinESMExports()
}

/**
 * Wraps the function `owner[name]`, so that `replace` gets its result and its arguments, and returns a new result. The
 * parameters of `replace` have the type `never`, so that each caller can declare the types of its own function.
 */
function wrap(owner: object, name: string, replace: (result: never, args: never) => unknown): void {
  const original: unknown = Reflect.get(owner, name)
  if (typeof original !== 'function' || wrappers.has(original)) return

  const wrapper = new Proxy(original, {
    apply: (target, self, args): unknown => {
      let result: unknown
      wrappedCallDepth++
      try {
        result = Reflect.apply(target, self, args)
      } finally {
        wrappedCallDepth--
      }
      return wrappedCallDepth > 0 ? result : replace(result as never, args as never)
    },
  })
  wrappers.add(wrapper)
  Reflect.set(owner, name, wrapper)
}

/** Wraps a random function, so that inside a command `draw` computes its result from the command's seed. */
function wrapRandom(owner: object, name: string, draw: (draws: Draws, result: never, args: never) => unknown): void {
  wrap(owner, name, (result, args) => {
    const draws = commandDraws()
    // A call with a callback returns undefined. Its value arrives after the command has ended, and stays random.
    return draws === undefined || result === undefined ? result : draw(draws, result, args)
  })
}

function drawUuid(draws: Draws, version: 4 | 7): string {
  const bytes = draws.fill('uuid', new Uint8Array(16))
  // Set the version and variant bits of RFC 9562.
  bytes[6] = ((bytes[6] ?? 0) & 0x0f) | (version << 4)
  bytes[8] = ((bytes[8] ?? 0) & 0x3f) | 0x80

  const digits = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
  // In version 7, the time takes the place of the first 12 digits.
  const time = version === 7 ? Date.now().toString(16).padStart(12, '0') : ''
  const allDigits = time + digits.slice(time.length)
  return allDigits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')
}

/** Replaces `randomInt`. Its range has at most 48 bits, so reducing 128 bits leaves no measurable bias. */
function drawInteger(draws: Draws, _result: number, [first, second]: readonly [number, number?]): number {
  // The arguments are `(max)` or `(min, max)`.
  const [min, max] = second === undefined ? [0, first] : [first, second]
  const drawn = draws.fill('integer', new Uint8Array(16)).reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n)
  return min + Number(drawn % BigInt(max - min))
}

/**
 * Replaces `getRandomValues(target)` and `randomFillSync(target, offset, size)`. The original has already filled
 * `target`, and this overwrites the same part of it. `offset` and `size` count elements, not bytes.
 */
function fillUnlessPool(
  draws: Draws,
  target: ArrayBufferView | ArrayBuffer,
  [, offset = 0, size = Infinity]: readonly [unknown, number?, number?],
): unknown {
  const view = ArrayBuffer.isView(target) ? target : new Uint8Array(target)
  const bytesPerElement = 'BYTES_PER_ELEMENT' in view ? Number(view.BYTES_PER_ELEMENT) : 1
  const whole = new Uint8Array(view.buffer, view.byteOffset, view.byteLength)
  const bytes = whole.subarray(offset * bytesPerElement, (offset + size) * bytesPerElement)
  if (bytes.length < poolBytesMin) draws.fill('values', bytes)
  return target
}

/** The part of `Temporal` that is used here. Not every runtime has it. */
interface TemporalApi {
  readonly Now: { timeZoneId(): string }
  readonly Instant: { fromEpochMilliseconds(time: number): { toZonedDateTimeISO(zone: unknown): Zoned } }
}
type Zoned = Record<'toInstant' | 'toPlainDateTime' | 'toPlainDate' | 'toPlainTime', () => unknown>

function wrapTemporal(): void {
  const temporal = Reflect.get(globalThis, 'Temporal') as TemporalApi | undefined
  if (temporal === undefined) return

  const wrapNow = (name: string, convert: (now: Zoned) => unknown): void =>
    wrap(temporal.Now, name, (result, [zone]: readonly unknown[]) => {
      const time = commandTime()
      if (time === undefined) return result
      return convert(temporal.Instant.fromEpochMilliseconds(time).toZonedDateTimeISO(zone ?? temporal.Now.timeZoneId()))
    })

  wrapNow('instant', (now) => now.toInstant())
  wrapNow('zonedDateTimeISO', (now) => now)
  wrapNow('plainDateTimeISO', (now) => now.toPlainDateTime())
  wrapNow('plainDateISO', (now) => now.toPlainDate())
  wrapNow('plainTimeISO', (now) => now.toPlainTime())
}

/** Loads the Node.js modules without an import. Returns undefined in a browser, and before Node.js 20.16. */
export function nodeModules(): NodeModules | undefined {
  const load = (globalThis as { process?: Partial<NodeJS.Process> }).process?.getBuiltinModule
  return load && { crypto: load('node:crypto'), syncBuiltinESMExports: load('node:module').syncBuiltinESMExports }
}
