// oxlint-disable no-restricted-globals -- dates are stored values here, and the clock is not read
import { isDirectInstance, isInstance, isPlainObject } from '../../core/index.ts'
import { NotPlain } from './plain-value.ts'

// Writes values that JSON cannot carry in a _tagged form_: JSON in which every array begins with a letter for its type.
// The tags are `a` (array), `m` (Map), `s` (Set), `d` (Date), `n` (BigInt) and `b` (Uint8Array, in base64).
//
// For example, `[1, 2]` is written as `["a",1,2]`, `5n` as `["n","5"]`, and `new Map([['x', 1]])` as `["m","x",1]`.

// Every supported platform has this, but this module is compiled without any platform's types.
declare function btoa(binary: string): string

const supportedValuesAdvice = 'use JSON values, Map, Set, Date, BigInt or Uint8Array'

/**
 * Writes a value in the tagged form, and notes whether it needed that form. Its errors can become a command's outcome,
 * which is stored in snapshots. Do not reword them.
 */
export class Encoder {
  /** Whether anything that was written so far is beyond JSON. */
  isRich = false
  /** The field names and indexes that lead to the value being written, for error messages. */
  private readonly path: (string | number)[] = []
  /** Names the whole value in error messages, such as "command". */
  private readonly what: string
  /** How deeply objects may be nested. */
  private readonly depthLimit: number
  /** About how many more characters may be written before the value is refused as too long. */
  private lengthLeft: number

  constructor(what: string, depthLimit: number, lengthMax: number) {
    this.what = what
    this.depthLimit = depthLimit
    this.lengthLeft = lengthMax
  }

  write(value: unknown): string {
    // An estimate of the length: a string with its quotes and a comma, or eight characters for anything else.
    this.countLength(typeof value === 'string' ? value.length + 3 : 8)

    if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
      return JSON.stringify(value)
    if (typeof value === 'bigint') return this.writeTagged('n', [String(value)])
    if (typeof value === 'object') return this.writeObject(value)

    // What remains is NaN, an infinity, undefined, a function or a symbol.
    const description = typeof value === 'number' || value === undefined ? String(value) : `a ${typeof value}`
    return this.refuse(description)
  }

  private writeObject(value: object): string {
    if (this.path.length > this.depthLimit) throw new NotPlain(`${this.what} is nested too deep, or contains itself`)

    if (Array.isArray(value)) return this.writeTagged('a', value)
    if (isInstance(value, Uint8Array)) {
      this.countLength(value.length)
      return this.writeTagged('b', [toBase64(value)])
    }
    if (isPlainObject(value)) return this.writeFields(value)

    // Subclasses of these are refused, because decoding could not restore them.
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
      this.countLength(name.length)
      if (text !== '') text += ','
      text += `${JSON.stringify(name)}:${this.writeAt(name, field)}`
    }
    return `{${text}}`
  }

  private writeTagged(tag: string, items: Iterable<unknown>): string {
    if (tag !== 'a') this.isRich = true

    let text = `["${tag}"`
    let count = 0
    for (const item of items) {
      // The path in an error counts a map's entries, each of which is two items here.
      const step = tag === 'm' ? Math.floor(count / 2) : count
      text += `,${this.writeAt(step, item)}`
      count++
    }
    return `${text}]`
  }

  /** Writes a field or an element, with its name or index added to the path. */
  private writeAt(step: string | number, value: unknown): string {
    this.path.push(step)
    const text = this.write(value)
    this.path.pop()
    return text
  }

  /** Counts characters toward the limit, and throws once that is exceeded. */
  private countLength(length: number): void {
    this.lengthLeft -= length
    if (this.lengthLeft < 0) throw new NotPlain(`${this.what} is too long`)
  }

  private refuse(found: string): never {
    const path = this.path.map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`)).join('')
    throw new NotPlain(`${this.what}${path} is ${found}, which JSON cannot carry: ${supportedValuesAdvice}`)
  }
}

function* keysAndValues(map: ReadonlyMap<unknown, unknown>): Generator {
  for (const entry of map) yield* entry
}

/** `String.fromCharCode` gets each byte as an argument, and a call can take only a limited number of those. */
const bytesPerCall = 4096

function toBase64(bytes: Uint8Array): string {
  let binary = ''
  for (let at = 0; at < bytes.length; at += bytesPerCall)
    binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + bytesPerCall)) as string
  return btoa(binary)
}
