import type { ProtoWriter } from 'synod/internal/wire'
import type { EnumType, Field, Message, Scalar } from '../proto/interface.ts'
import { JsonError, position, prefix, shortened } from './json-text.ts'
import type { JsonObject, JsonReader, JsonValue } from './json-text.ts'

/**
 * Encodes the next JSON value of a gateway request as a protobuf message. Fields may have their .proto name or their
 * lowerCamelCase name, 64-bit integers may be strings or numbers, and bytes may use either base64 alphabet. Unknown
 * fields are ignored, as in etcd. Returns false at the end of the text. Throws `JsonError` or `TooMany`.
 */
export function writeJson(out: ProtoWriter, type: Message, text: JsonReader): boolean {
  const value = text.next()
  if (value === undefined) return false

  new Converter(out, text.source).writeMessage(type, value)
  return true
}

/**
 * A 64-bit integer has at most 20 digits, and the rest allows for zeros after a decimal point. Without a limit, parsing
 * a million digits would take seconds.
 */
const digitsMax = 64

/** Writes parsed JSON as protobuf. `source` is the JSON text, from which numbers and quotations in errors are taken. */
class Converter {
  private readonly out: ProtoWriter
  private readonly source: string

  constructor(out: ProtoWriter, source: string) {
    this.out = out
    this.source = source
  }

  writeMessage(type: Message, value: JsonValue): void {
    if (value.kind !== 'object') throw this.unexpected(value)

    // The writer goes backwards.
    const lastToFirst = this.givenFields(type, value).toSorted((a, b) => b.field.number - a.field.number)
    for (const given of lastToFirst) this.writeField(given.field, given.value)
  }

  /** The known fields that have a value. */
  private givenFields(type: Message, { fields }: JsonObject): { field: Field; value: JsonValue }[] {
    const seen = new Map<Field, JsonValue>()
    const chosenOneofs = new Set<string>()

    for (const { name, value } of fields) {
      const field = type.byName.get(name.text)
      if (field === undefined) continue
      if (seen.has(field)) throw this.errorAt(name, `duplicate field ${this.quote(name)}`)
      seen.set(field, value)

      if (field.oneof === undefined || value.kind === 'null') continue
      if (chosenOneofs.has(field.oneof)) {
        throw this.errorAt(name, `error parsing ${this.quote(name)}, oneof ${type.name}.${field.oneof} is already set`)
      }
      chosenOneofs.add(field.oneof)
    }

    return [...seen].filter(([, { kind }]) => kind !== 'null').map(([field, value]) => ({ field, value }))
  }

  private writeField(field: Field, value: JsonValue): void {
    if (!field.repeated) return this.writeSingle(field, value, field.oneof !== undefined)
    if (value.kind !== 'array') throw this.unexpected(value)

    const elements = value.elements.toReversed()
    const { kind } = field.type
    if (kind === 'message' || kind === 'bytes' || kind === 'string') {
      for (const element of elements) this.writeSingle(field, element, true)
      return
    }

    // Repeated numbers are packed into one field.
    const mark = this.out.begin()
    // An unknown enum name in a list is written as 0.
    for (const element of elements) this.out.packed(this.parseNumber(field, element) ?? 0n)
    if (elements.length > 0) this.out.end(field.number, mark)
  }

  /**
   * If `writesDefault` is true, writes the field even if it is empty or zero, as a list element or a oneof requires.
   */
  private writeSingle(field: Field, value: JsonValue, writesDefault: boolean): void {
    const { out } = this
    const { type, number } = field
    switch (type.kind) {
      case 'message': {
        const mark = out.begin()
        this.writeMessage(type.message(), value)
        return out.end(number, mark)
      }
      case 'bool':
        if (value.kind !== 'boolean') throw this.invalid(field, value)
        // The literal is `true` or `false`, so its first letter decides.
        return out.flag(number, this.source[value.at] === 't')
      case 'bytes':
      case 'string': {
        const bytes = value.kind === 'string' ? bytesOf(type, value.text) : undefined
        if (bytes === undefined) throw this.invalid(field, value)
        return writesDefault ? out.element(number, bytes) : out.bytes(number, bytes)
      }
      case 'enum':
      case 'int32':
      case 'int64':
      case 'uint32':
      case 'uint64':
        return this.writeNumber(field, value, writesDefault)
    }
  }

  private writeNumber(field: Field, value: JsonValue, writesDefault: boolean): void {
    const number = this.parseNumber(field, value)
    if (number === undefined) return
    if (writesDefault) this.out.chosen(field.number, number)
    else this.out.bigint(field.number, number)
  }

  /** Returns undefined for an unknown enum name, which is ignored like an unknown field. */
  private parseNumber(field: Field, value: JsonValue): bigint | undefined {
    const { type } = field
    if (type.kind === 'enum' && value.kind === 'string') return enumNamed(type, value.text)

    const literal = value.kind === 'number' ? this.source.slice(value.at, value.end) : ''
    const text = value.kind === 'string' ? value.text : literal
    const number = parseInteger(text)
    if (number === undefined || !isInRange(number, type.kind)) throw this.invalid(field, value)
    return number
  }

  private quote({ at, end }: JsonValue): string {
    return shortened(this.source.slice(at, end))
  }

  private invalid(field: Field, value: JsonValue): JsonError {
    return this.errorAt(value, `invalid value for ${field.type.kind} field ${field.jsonName}: ${this.quote(value)}`)
  }

  private unexpected(value: JsonValue): JsonError {
    let token = this.quote(value)
    if (value.kind === 'object') token = '{'
    else if (value.kind === 'array') token = '['
    return new JsonError(`${prefix}syntax error (${position(this.source, value.at)}): unexpected token ${token}`)
  }

  private errorAt({ at }: JsonValue, what: string): JsonError {
    return new JsonError(`${prefix}(${position(this.source, at)}): ${what}`)
  }
}

/** A string field is UTF-8, and a bytes field is base64. Returns undefined if the base64 is malformed. */
function bytesOf({ kind }: Scalar, text: string): Uint8Array | undefined {
  if (kind === 'string') return Buffer.from(text, 'utf8')

  // Node.js's decoder takes both alphabets, but reports no errors. The text is checked in place, because replacing
  // millions of characters would fill the heap.
  if (/[^\w+/=\r\n-]/.test(text)) return undefined

  const end = text.includes('=') ? text.indexOf('=') : text.length
  const hasDigitsAfterPadding = /[^=\r\n]/.test(text.slice(end))
  if (hasDigitsAfterPadding) return undefined

  const padding = countOf('=', text)
  // The `base64` command wraps its output, and Go's decoder ignores line breaks.
  const digits = text.length - padding - countOf('\n', text) - countOf('\r', text)
  const hasValidPadding = padding === 0 || (padding <= 2 && (digits + padding) % 4 === 0)
  if (digits % 4 === 1 || !hasValidPadding) return undefined

  return Buffer.from(text.slice(0, end), 'base64')
}

function countOf(character: string, text: string): number {
  let count = 0
  for (let at = text.indexOf(character); at >= 0; at = text.indexOf(character, at + 1)) count++
  return count
}

function enumNamed(type: EnumType, name: string): bigint | undefined {
  const number = type.byName.get(name)
  return number === undefined ? undefined : BigInt(number)
}

/** Parses an integer exactly, also in the forms `12.0` and `1.2e1`. Returns undefined if it is not an integer. */
function parseInteger(text: string): bigint | undefined {
  if (text.length > digitsMax) return undefined
  const parts = /^(-?)(0|[1-9]\d*)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(text)
  if (parts === null) return undefined

  const [, sign = '', units = '', decimals = '', exponent = '0'] = parts
  const digits = (units + decimals).replace(/0+$/, '')
  if (digits === '') return 0n

  // The value is `digits` followed by this many zeros. A negative count means that it has a fraction.
  const zeros = units.length + Number(exponent) - digits.length
  if (zeros < 0 || zeros > digitsMax) return undefined
  return BigInt(`${sign}${digits}${'0'.repeat(zeros)}`)
}

/** Whether the number fits the field's type. An enum has the range of an `int32`. */
function isInRange(number: bigint, kind: Field['type']['kind']): boolean {
  const bits = kind.endsWith('64') ? 64 : 32
  const kept = kind.startsWith('u') ? BigInt.asUintN(bits, number) : BigInt.asIntN(bits, number)
  return kept === number
}
