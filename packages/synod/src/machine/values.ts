/**
 * The text form of commands, results, effects and stored values. A _plain_ value is written as JSON. A _rich_ value
 * also contains a `Map`, `Set`, `Date`, `BigInt` or `Uint8Array`. For example, `{ at: new Date(5), ids: [1, 2] }`
 * becomes `~{"at":["d",5],"ids":["a",1,2]}`.
 *
 * @module
 */
// oxlint-disable no-restricted-globals -- dates are stored values here, and the clock is not read
import { isDirectInstance, isInstance, isPlainObject, Malformed } from '../core/index.ts'
import { isShortPlain, NotPlain } from './plain-value.ts'

declare function btoa(binary: string): string
declare function atob(base64: string): string

/** Begins the text of a rich value. No JSON text begins with it, so a release that knows only JSON cannot misread one. */
const richMark = '~'
const depthMax = 1000
/** A snapshot nests stored results and effects inside its own JSON, so encoding and decoding allow a few more levels. */
const wrappedDepthMax = depthMax + 16
const supported = 'use JSON values, Map, Set, Date, BigInt or Uint8Array'

/**
 * Serializes a JSON value that may also contain `Map`, `Set`, `Date`, `BigInt` and `Uint8Array`. Throws `NotPlain` for
 * anything else, with a path that begins with `what`. As in JSON, fields that are undefined are omitted, and -0
 * becomes 0. The text contains no tab or line break.
 *
 * A plain value is written as JSON. A rich one is `~` and JSON in which each array begins with a tag: `a` for an array,
 * `m` for a map's keys and values, `s` for a set, `d` for milliseconds, `n` for decimal digits, and `b` for base64.
 */
export function encodeValue(value: unknown, what: string): string {
  if (isShortPlain(value, Infinity)) return JSON.stringify(value)

  const encoder = new Encoder(what, wrappedDepthMax, Infinity)
  const text = encoder.write(value)
  return encoder.isRich ? richMark + text : JSON.stringify(value)
}

/** Throws `NotPlain` unless a snapshot can store the value. */
export function checkValue(value: unknown, what: string): void {
  if (!isShortPlain(value, Infinity)) new Encoder(what, depthMax, Infinity).write(value)
}

/** Whether a snapshot can store the value in about `lengthMax` characters. It stops once that is exceeded. */
export function isShortValue(value: unknown, lengthMax: number): boolean {
  return accepts(new Encoder('value', depthMax, lengthMax), value)
}

/** Whether `encodeValue` accepts the value. */
export function isEncodable(value: unknown): boolean {
  return isShortPlain(value, Infinity) || accepts(new Encoder('value', wrappedDepthMax, Infinity), value)
}

function accepts(encoder: Encoder, value: unknown): boolean {
  try {
    encoder.write(value)
    return true
  } catch (error) {
    if (error instanceof NotPlain) return false
    throw error
  }
}

/** Whether this result of `encodeValue` is something other than JSON. */
export function isRichText(text: string): boolean {
  return text.startsWith(richMark)
}

/** The inverse of `encodeValue`. Throws `Malformed`. */
export function decodeValue(text: string): unknown {
  try {
    return isRichText(text) ? revive(JSON.parse(text.slice(1)), 0) : JSON.parse(text)
  } catch (error) {
    throw isInstance(error, SyntaxError) ? new Malformed(`invalid JSON: ${error.message}`) : error
  }
}

/**
 * Writes a value in the tagged form, and notes whether it needed that form. Its errors can become a command's outcome,
 * which is stored in snapshots. Do not reword them.
 */
class Encoder {
  isRich = false
  /** The field names and indexes that lead to the value being written, for error messages. */
  private readonly path: (string | number)[] = []
  private readonly what: string
  private readonly depthMax: number
  private lengthLeft: number

  constructor(what: string, depthLimit: number, lengthMax: number) {
    this.what = what
    this.depthMax = depthLimit
    this.lengthLeft = lengthMax
  }

  write(value: unknown): string {
    // An estimate of the length: a string with its quotes and a comma, or eight characters for anything else.
    this.spend(typeof value === 'string' ? value.length + 3 : 8)

    if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
      return JSON.stringify(value)
    if (typeof value === 'bigint') return this.writeTagged('n', [String(value)])
    if (typeof value === 'object') return this.writeObject(value)
    return this.refuse(typeof value === 'number' || value === undefined ? String(value) : `a ${typeof value}`)
  }

  private writeObject(value: object): string {
    if (this.path.length > this.depthMax) throw new NotPlain(`${this.what} is nested too deep, or contains itself`)

    if (Array.isArray(value)) return this.writeTagged('a', value)
    if (isInstance(value, Uint8Array)) {
      this.spend(value.length)
      return this.writeTagged('b', [toBase64(value)])
    }
    if (isPlainObject(value)) return this.writeFields(value)

    if (isDirectInstance(value, Map)) return this.writeTagged('m', keysAndValues(value))
    if (isDirectInstance(value, Set)) return this.writeTagged('s', value)
    if (isDirectInstance(value, Date))
      return Number.isNaN(value.getTime()) ? this.refuse('an invalid Date') : this.writeTagged('d', [value.getTime()])

    if (Symbol.iterator in value && 'next' in value) return this.refuse('an iterator (copy it into an array)')
    return this.refuse(`an object of the class ${(value.constructor as { name: string } | undefined)?.name ?? '?'}`)
  }

  private writeFields(value: object): string {
    let text = ''
    for (const [name, field] of Object.entries(value)) {
      if (field === undefined) continue
      this.spend(name.length)
      text += `${text === '' ? '' : ','}${JSON.stringify(name)}:${this.writeAt(name, field)}`
    }
    return `{${text}}`
  }

  private writeTagged(tag: string, items: Iterable<unknown>): string {
    if (tag !== 'a') this.isRich = true

    let text = `["${tag}"`
    let count = 0
    for (const item of items) {
      // A map's keys and values alternate, and an error's path names the entry.
      const step = tag === 'm' ? count >> 1 : count
      text += `,${this.writeAt(step, item)}`
      count++
    }
    return `${text}]`
  }

  private writeAt(step: string | number, value: unknown): string {
    this.path.push(step)
    const text = this.write(value)
    this.path.pop()
    return text
  }

  /** Counts characters toward the limit, and throws once that is exceeded. */
  private spend(length: number): void {
    this.lengthLeft -= length
    if (this.lengthLeft < 0) throw new NotPlain(`${this.what} is too long`)
  }

  private refuse(found: string): never {
    const path = this.path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('')
    throw new NotPlain(`${this.what}${path} is ${found}, which JSON cannot carry: ${supported}`)
  }
}

function* keysAndValues(map: ReadonlyMap<unknown, unknown>): Generator {
  for (const entry of map) yield* entry
}

/** Replaces the tagged arrays in freshly parsed JSON. */
function revive(value: unknown, depth: number): unknown {
  if (typeof value === 'number' && !Number.isFinite(value)) throw new Malformed('a number is out of range')
  if (typeof value !== 'object' || value === null) return value
  if (depth > wrappedDepthMax) throw new Malformed('a value is nested too deep')

  if (Array.isArray(value)) {
    const items = value.slice(1).map((item) => revive(item, depth + 1))
    return fromTagged(value[0], items)
  }

  const fields = value as Record<string, unknown>

  // The field exists, so even one named `__proto__` is assigned as data.
  for (const name of Object.keys(fields)) fields[name] = revive(fields[name], depth + 1)
  return fields
}

function fromTagged(tag: unknown, items: readonly unknown[]): unknown {
  if (tag === 'a') return items
  if (tag === 's') return new Set(items)
  if (tag === 'm' && items.length % 2 === 0) {
    const map = new Map<unknown, unknown>()
    for (let i = 0; i < items.length; i += 2) map.set(items[i], items[i + 1])
    return map
  }

  const only = items.length === 1 ? items[0] : undefined
  if (tag === 'd' && typeof only === 'number' && new Date(only).getTime() === only) return new Date(only)
  if (tag === 'n' && typeof only === 'string' && /^-?\d+$/.test(only)) return BigInt(only)
  if (tag === 'b' && typeof only === 'string' && only.length % 4 === 0 && /^[\d+/A-Za-z]*={0,2}$/.test(only))
    return fromBase64(only)
  throw new Malformed('a value has an unknown tag or invalid content')
}

/** A call can take only a limited number of arguments. */
const bytesPerCall = 4096

function toBase64(bytes: Uint8Array): string {
  let binary = ''
  for (let at = 0; at < bytes.length; at += bytesPerCall)
    binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + bytesPerCall)) as string
  return btoa(binary)
}

function fromBase64(text: string): Uint8Array {
  const binary = atob(text)
  const bytes = new Uint8Array(binary.length)
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i)
  return bytes
}
