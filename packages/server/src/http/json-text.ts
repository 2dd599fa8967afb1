import { isInstance } from 'synod/internal/core'
import { TooMany } from 'synod/internal/wire'
import { startDefaults } from '../config/start-settings.ts'
import { jsonLimits, type JsonLimits } from '../config/decoding-limits.ts'

/** A JSON value, with its position in the text. */
export type JsonValue = JsonObject | JsonArray | JsonString | JsonLiteral

/** The offsets of a value's first character, and of the one after its last. */
interface Placed {
  readonly at: number
  readonly end: number
}

export interface JsonObject extends Placed {
  readonly kind: 'object'
  /** In order; a name may appear twice. */
  readonly fields: readonly { readonly name: JsonString; readonly value: JsonValue }[]
}

interface JsonArray extends Placed {
  readonly kind: 'array'
  readonly elements: readonly JsonValue[]
}

interface JsonString extends Placed {
  readonly kind: 'string'
  readonly text: string
}

/** Numbers stay unconverted, because they may have more digits than a JavaScript number can hold. */
interface JsonLiteral extends Placed {
  readonly kind: 'number' | 'boolean' | 'null'
}

/** The text is not JSON, or not the JSON of the expected message. */
export class JsonError extends Error {
  override readonly name = 'JsonError'
}

/** The start of the protobuf error messages. It ends with a no-break space, as in the responses recorded from etcd. */
export const prefix = 'proto:\u00a0'

/** No API message nests deeper. Each level of a transaction takes three levels of JSON. */
const depthMax = 1000

/** The kind of each keyword. */
const literals = { true: 'boolean', false: 'boolean', null: 'null' } as const
const numberPattern = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y
// Character codes.
const tab = 0x09
const lineFeed = 0x0a
const carriageReturn = 0x0d
const space = 0x20

/**
 * The JSON gateway's parser for request bodies. It reads a sequence of JSON values, and keeps their positions for error
 * messages. `JSON.parse` would lose both the positions and the precision of 64-bit numbers. The error messages match
 * Go's, as in etcd. Throws `TooMany` as soon as a value exceeds the limits.
 */
export class JsonReader {
  readonly source: string
  /** The offset of the next character to read. */
  private at = 0
  private depth = 0
  /** The number of values that have been read within the current top-level one. */
  private values = 0
  private readonly limits: JsonLimits

  constructor(source: string, limits: JsonLimits = jsonLimits(startDefaults)) {
    this.limits = limits
    this.source = source
  }

  /** Returns the next value, if any. As in Go, the text after a value is not read until the next call. */
  next(): JsonValue | undefined {
    this.values = 0
    this.skipWhitespace()
    return this.at < this.source.length ? this.value() : undefined
  }

  private value(): JsonValue {
    this.values++
    if (this.values > this.limits.valuesMax)
      throw new TooMany(`the member's heap allows ${this.limits.valuesMax} JSON values in one request: split it`)

    this.skipWhitespace()
    const { at } = this
    switch (this.source[at]) {
      case '{':
        return this.nested(() => this.object())
      case '[':
        return this.nested(() => this.array())
      case '"':
        return this.string()
      case 't':
        return this.literal('true')
      case 'f':
        return this.literal('false')
      case 'n':
        return this.literal('null')
      case undefined:
      default:
        return this.number()
    }
  }

  private nested<Value>(read: () => Value): Value {
    this.depth++
    if (this.depth > depthMax) throw new JsonError(`${prefix}exceeded max recursion depth`)

    const value = read()
    this.depth--
    return value
  }

  private object(): JsonObject {
    const { at } = this
    this.at++
    const fields: { name: JsonString; value: JsonValue }[] = []

    this.skipWhitespace()
    if (!this.skip('}')) {
      do {
        this.skipWhitespace()
        if (this.source[this.at] !== '"') throw this.unexpected('looking for beginning of object key string')
        const name = this.string()

        this.skipWhitespace()
        if (!this.skip(':')) throw this.unexpected('after object key')
        fields.push({ name, value: this.value() })
        this.skipWhitespace()
      } while (this.skip(','))
      if (!this.skip('}')) throw this.unexpected('after object key:value pair')
    }

    return { kind: 'object', at, end: this.at, fields }
  }

  private array(): JsonArray {
    const { at } = this
    this.at++
    const elements: JsonValue[] = []

    this.skipWhitespace()
    if (!this.skip(']')) {
      do {
        if (elements.length === this.limits.arrayLengthMax)
          throw new TooMany(`the array at ${position(this.source, at)} has more than ${elements.length} elements`)
        elements.push(this.value())
        this.skipWhitespace()
      } while (this.skip(','))
      if (!this.skip(']')) throw this.unexpected('after array element')
    }

    return { kind: 'array', at, end: this.at, elements }
  }

  private string(): JsonString {
    const { source, at } = this

    // Find the closing quote, and leave the escape sequences to `JSON.parse`.
    let end = at + 1
    for (; source[end] !== '"'; end++) {
      if (source[end] === '\\') end++
      if (end >= source.length) throw new JsonError('unexpected EOF')
    }
    end++
    this.at = end

    try {
      return { kind: 'string', at, end, text: String(JSON.parse(source.slice(at, end))) }
    } catch (error) {
      if (!isInstance(error, SyntaxError)) throw error
      throw new JsonError(`invalid string ${shortened(source.slice(at, end))}`)
    }
  }

  private literal(word: keyof typeof literals): JsonLiteral {
    const { at } = this
    for (const letter of word)
      if (!this.skip(letter)) throw this.unexpected(`in literal ${word} (expecting '${letter}')`)
    return { kind: literals[word], at, end: this.at }
  }

  private number(): JsonLiteral {
    const { at } = this
    numberPattern.lastIndex = at
    const digits = numberPattern.exec(this.source)?.[0]
    if (digits === undefined) throw this.unexpected('looking for beginning of value')

    this.at += digits.length
    return { kind: 'number', at, end: this.at }
  }

  private skipWhitespace(): void {
    for (; ; this.at++) {
      const code = this.source.charCodeAt(this.at)
      if (code !== space && code !== lineFeed && code !== carriageReturn && code !== tab) return
    }
  }

  /** Consumes the next character and returns true if it is this one. */
  private skip(character: string): boolean {
    if (this.source[this.at] !== character) return false
    this.at++
    return true
  }

  private unexpected(where: string): JsonError {
    const character = this.source.codePointAt(this.at)
    if (character === undefined) return new JsonError('unexpected EOF')
    return new JsonError(`invalid character '${String.fromCodePoint(character)}' ${where}`)
  }
}

const quotedLengthMax = 100

/** Truncates text that is quoted in an error, since it may be megabytes long. */
export function shortened(text: string): string {
  return text.length <= quotedLengthMax ? text : `${text.slice(0, quotedLengthMax)}…`
}

/** Formats a position as `line 1:8`. Lines and columns start at 1, and a surrogate pair is one column. */
export function position(source: string, at: number): string {
  let line = 1
  let column = 1
  for (let i = 0; i < at; i++) {
    const code = source.charCodeAt(i)
    const isLowSurrogate = code >= 0xdc00 && code <= 0xdfff
    if (code === lineFeed) {
      line++
      column = 1
    } else if (!isLowSurrogate) {
      column++
    }
  }
  return `line ${line}:${column}`
}
