/**
 * The text form of commands, results, effects and stored values. A _plain_ value is written as JSON. A _rich_ value
 * also contains a `Map`, `Set`, `Date`, `BigInt` or `Uint8Array`.
 *
 * A rich value is written as `~`, followed by JSON in which every array begins with a tag:
 *
 * | tag | meaning | followed by |
 * |---|---|---|
 * | `a` | an array | its elements |
 * | `m` | a `Map` | its keys and values, alternating |
 * | `s` | a `Set` | its elements |
 * | `d` | a `Date` | its time in milliseconds |
 * | `n` | a `BigInt` | its decimal digits |
 * | `b` | a `Uint8Array` | its bytes in base64 |
 *
 * For example, `{ at: new Date(5), ids: [1, 2] }` becomes `~{"at":["d",5],"ids":["a",1,2]}`.
 *
 * @module
 */
// oxlint-disable no-restricted-globals -- dates are stored values here, and the clock is not read
import { isInstance, Malformed } from '../../core/index.ts'
import { isShortPlain, NotPlain } from './plain-value.ts'
import { Encoder } from './value-encoder.ts'

// Every supported platform has this, but this module is compiled without any platform's types.
declare function atob(base64: string): string

/** Begins the text of a rich value. No JSON text begins with it, so a release that knows only JSON cannot misread one. */
const richMark = '~'
/** The deepest nesting that a user's value may have. */
const depthMax = 1000
/** A snapshot stores users' values inside its own structures, so encoding and decoding allow a few more levels. */
const wrappedDepthMax = depthMax + 16

/**
 * Serializes a JSON value that may also contain `Map`, `Set`, `Date`, `BigInt` and `Uint8Array`. Throws `NotPlain` for
 * anything else, with a path that begins with `what`. As in JSON, fields that are undefined are omitted, and -0
 * becomes 0. The text contains no tab or line break.
 */
export function encodeValue(value: unknown, what: string): string {
  // The common case. Without a limit on the length, this only checks that the value is plain.
  if (isShortPlain(value, Infinity)) return JSON.stringify(value)

  const encoder = new Encoder(what, wrappedDepthMax, Infinity)
  const text = encoder.write(value)
  // A plain value gets here if it is nested deeper than `isShortPlain` allows. It is still written as JSON.
  return encoder.isRich ? richMark + text : JSON.stringify(value)
}

/** Throws `NotPlain` unless a snapshot can store the value. It checks the stricter depth limit, for a user's value. */
export function checkValue(value: unknown, what: string): void {
  if (!isShortPlain(value, Infinity)) new Encoder(what, depthMax, Infinity).write(value)
}

/** Whether a snapshot can store the value in about `lengthMax` characters. It stops once that is exceeded. */
export function isShortValue(value: unknown, lengthMax: number): boolean {
  return canEncode(new Encoder('value', depthMax, lengthMax), value)
}

/** Whether `encodeValue` accepts the value. */
export function isEncodable(value: unknown): boolean {
  return isShortPlain(value, Infinity) || canEncode(new Encoder('value', wrappedDepthMax, Infinity), value)
}

function canEncode(encoder: Encoder, value: unknown): boolean {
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

/** Converts the tagged arrays in freshly parsed JSON back to values. Objects are changed in place. */
function revive(value: unknown, depth: number): unknown {
  if (typeof value === 'number' && !Number.isFinite(value)) throw new Malformed('a number is out of range')
  if (typeof value !== 'object' || value === null) return value
  if (depth > wrappedDepthMax) throw new Malformed('a value is nested too deep')

  if (Array.isArray(value)) {
    const items = value.slice(1).map((item) => revive(item, depth + 1))
    return fromTagged(value[0], items)
  }

  const fields = value as Record<string, unknown>

  // Assigning to `__proto__` normally changes the prototype. Here it is safe, because `JSON.parse` has made it an own
  // field.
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

  // The remaining tags are followed by exactly one item.
  const content = items.length === 1 ? items[0] : undefined
  if (tag === 'd' && typeof content === 'number' && isValidTime(content)) return new Date(content)
  if (tag === 'n' && typeof content === 'string' && /^-?\d+$/.test(content)) return BigInt(content)
  if (tag === 'b' && typeof content === 'string' && isBase64(content)) return fromBase64(content)
  throw new Malformed('a value has an unknown tag or invalid content')
}

/** Whether a `Date` can hold exactly this number, which must be an integer within its range. */
function isValidTime(milliseconds: number): boolean {
  return new Date(milliseconds).getTime() === milliseconds
}

function isBase64(text: string): boolean {
  return text.length % 4 === 0 && /^[\d+/A-Za-z]*={0,2}$/.test(text)
}

function fromBase64(text: string): Uint8Array {
  const binary = atob(text)
  const bytes = new Uint8Array(binary.length)
  for (let i = 0; i < bytes.length; i++) bytes[i] = binary.charCodeAt(i)
  return bytes
}
