import { isInstance } from 'synod/internal/core'
import { TooMany } from 'synod/internal/wire'
import { startDefaults } from '../../config/start-settings.ts'
import { jsonLimits, type JsonLimits } from '../../config/decoding-limits.ts'
import { JsonError, position, protoErrorPrefix, shortened } from './json-error.ts'
import type { JsonArray, JsonLiteral, JsonObject, JsonString, JsonValue } from './json-value.ts'

/** No valid request nests deeper, although each level of a transaction takes three levels of JSON. */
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
 * The JSON gateway's parser for request bodies. It reads a sequence of JSON values. `JSON.parse` cannot be used,
 * because it loses the precision of 64-bit numbers, and the positions that error messages need. The messages match
 * those of Go's parser, which etcd uses.
 *
 * Throws `JsonError` for malformed text, and `TooMany` as soon as a value exceeds the limits.
 */
export class JsonReader {
  readonly source: string
  /** The offset of the next character to read. */
  private offset = 0
  private depth = 0
  /** The number of values that have been read within the current top-level one. */
  private valueCount = 0
  private readonly limits: JsonLimits

  constructor(source: string, limits: JsonLimits = jsonLimits(startDefaults)) {
    this.limits = limits
    this.source = source
  }

  /** Returns the next top-level value, if any. As in Go, the text after a value is not read until the next call. */
  next(): JsonValue | undefined {
    this.valueCount = 0
    this.skipWhitespace()
    return this.offset < this.source.length ? this.readValue() : undefined
  }

  private readValue(): JsonValue {
    this.valueCount++
    if (this.valueCount > this.limits.valuesMax)
      throw new TooMany(`the member's heap allows ${this.limits.valuesMax} JSON values in one request: split it`)

    this.skipWhitespace()
    switch (this.source[this.offset]) {
      case '{':
        return this.nested(() => this.readObject())
      case '[':
        return this.nested(() => this.readArray())
      case '"':
        return this.readString()
      case 't':
        return this.readKeyword('true')
      case 'f':
        return this.readKeyword('false')
      case 'n':
        return this.readKeyword('null')
      // Anything else must be a number. If it is not, or the text has ended, `readNumber` throws the right error.
      case undefined:
      default:
        return this.readNumber()
    }
  }

  private nested<Value>(read: () => Value): Value {
    this.depth++
    if (this.depth > depthMax) throw new JsonError(`${protoErrorPrefix}exceeded max recursion depth`)

    const value = read()
    this.depth--
    return value
  }

  private readObject(): JsonObject {
    const at = this.offset
    this.offset++
    const fields: { name: JsonString; value: JsonValue }[] = []

    this.skipWhitespace()
    if (!this.accept('}')) {
      do {
        this.skipWhitespace()
        if (this.source[this.offset] !== '"') throw this.unexpected('looking for beginning of object key string')
        const name = this.readString()

        this.skipWhitespace()
        if (!this.accept(':')) throw this.unexpected('after object key')
        fields.push({ name, value: this.readValue() })
        this.skipWhitespace()
      } while (this.accept(','))
      if (!this.accept('}')) throw this.unexpected('after object key:value pair')
    }

    return { kind: 'object', at, end: this.offset, fields }
  }

  private readArray(): JsonArray {
    const at = this.offset
    this.offset++
    const elements: JsonValue[] = []

    this.skipWhitespace()
    if (!this.accept(']')) {
      do {
        if (elements.length === this.limits.arrayLengthMax)
          throw new TooMany(`the array at ${position(this.source, at)} has more than ${elements.length} elements`)
        elements.push(this.readValue())
        this.skipWhitespace()
      } while (this.accept(','))
      if (!this.accept(']')) throw this.unexpected('after array element')
    }

    return { kind: 'array', at, end: this.offset, elements }
  }

  private readString(): JsonString {
    const { source, offset: at } = this

    // Find the closing quote. The character after a backslash is skipped, because it may be an escaped quote.
    let closingQuote = at + 1
    for (; source[closingQuote] !== '"'; closingQuote++) {
      if (source[closingQuote] === '\\') closingQuote++
      if (closingQuote >= source.length) throw new JsonError('unexpected EOF')
    }
    const end = closingQuote + 1
    this.offset = end

    // Leave the escape sequences to `JSON.parse`.
    try {
      return { kind: 'string', at, end, text: String(JSON.parse(source.slice(at, end))) }
    } catch (error) {
      if (!isInstance(error, SyntaxError)) throw error
      throw new JsonError(`invalid string ${shortened(source.slice(at, end))}`)
    }
  }

  private readKeyword(word: keyof typeof literals): JsonLiteral {
    const at = this.offset
    for (const letter of word) {
      if (!this.accept(letter)) throw this.unexpected(`in literal ${word} (expecting '${letter}')`)
    }
    return { kind: literals[word], at, end: this.offset }
  }

  private readNumber(): JsonLiteral {
    const at = this.offset
    // The pattern is sticky, so it matches only at `lastIndex`.
    numberPattern.lastIndex = at
    const digits = numberPattern.exec(this.source)?.[0]
    if (digits === undefined) throw this.unexpected('looking for beginning of value')

    this.offset += digits.length
    return { kind: 'number', at, end: this.offset }
  }

  private skipWhitespace(): void {
    for (; ; this.offset++) {
      const code = this.source.charCodeAt(this.offset)
      if (code !== space && code !== lineFeed && code !== carriageReturn && code !== tab) return
    }
  }

  /** If `character` comes next, consumes it and returns true. */
  private accept(character: string): boolean {
    if (this.source[this.offset] !== character) return false
    this.offset++
    return true
  }

  private unexpected(where: string): JsonError {
    const character = this.source.codePointAt(this.offset)
    if (character === undefined) return new JsonError('unexpected EOF')
    return new JsonError(`invalid character '${String.fromCodePoint(character)}' ${where}`)
  }
}
