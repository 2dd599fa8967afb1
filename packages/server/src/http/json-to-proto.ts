import type { ProtoWriter } from 'synod/internal/wire'
import type { EnumType, Field, Message, Scalar } from '../proto/interface.ts'
import { JsonError, position, protoErrorPrefix, shortened } from './json-text.ts'
import type { JsonObject, JsonReader, JsonValue } from './json-text.ts'

/**
 * Reads the next JSON value of a gateway request, and writes it to `out` as a protobuf message of this type. Returns
 * false if the text has no more values. Throws `JsonError` or `TooMany`.
 *
 * It is as lenient as etcd. Fields may have their .proto name or their lowerCamelCase name, 64-bit integers may be
 * strings or numbers, bytes may use either base64 alphabet, and unknown fields are ignored.
 */
export function writeJson(out: ProtoWriter, type: Message, reader: JsonReader): boolean {
  const value = reader.next()
  if (value === undefined) return false

  new Converter(out, reader.source).writeMessage(type, value)
  return true
}

/**
 * A 64-bit integer has at most 20 digits, and the rest allows for zeros after a decimal point. Without a limit, parsing
 * a million digits would take seconds.
 */
const digitsMax = 64

/**
 * Writes parsed JSON as protobuf. A `ProtoWriter` fills its buffer backwards, so fields and the elements of lists are
 * written from last to first.
 *
 * `source` is the JSON text. Numbers and booleans have only a position in it, and errors quote from it.
 */
class Converter {
  private readonly out: ProtoWriter
  private readonly source: string

  constructor(out: ProtoWriter, source: string) {
    this.out = out
    this.source = source
  }

  writeMessage(type: Message, value: JsonValue): void {
    if (value.kind !== 'object') throw this.unexpected(value)

    const lastToFirst = this.givenFields(type, value).toSorted((a, b) => b.field.number - a.field.number)
    for (const given of lastToFirst) this.writeField(given.field, given.value)
  }

  /** The known fields that have a value. A value of `null` counts as absent. */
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

  /**
   * A field of a oneof is written even with its default value, to show that it was chosen. So is an element of a list.
   */
  private writeField(field: Field, value: JsonValue): void {
    if (!field.repeated) return this.writeSingle(field, value, field.oneof !== undefined)
    if (value.kind !== 'array') throw this.unexpected(value)

    const elements = value.elements.toReversed()
    const { kind } = field.type
    if (kind === 'message' || kind === 'bytes' || kind === 'string') {
      const writesDefault = true
      for (const element of elements) this.writeSingle(field, element, writesDefault)
      return
    }

    // A list of numbers is packed into one field. An unknown enum name in it is written as 0.
    const mark = this.out.begin()
    for (const element of elements) this.out.packed(this.parseNumber(field, element) ?? 0n)
    if (elements.length > 0) this.out.end(field.number, mark)
  }

  /**
   * Writes one value. Protobuf normally omits a value that is empty or zero. With `writesDefault`, it is written
   * anyway, by means of the writer's `element` and `chosen`.
   */
  private writeSingle(field: Field, value: JsonValue, writesDefault: boolean): void {
    const { out } = this
    const { type, number: fieldNumber } = field
    switch (type.kind) {
      case 'message': {
        const mark = out.begin()
        this.writeMessage(type.message(), value)
        return out.end(fieldNumber, mark)
      }
      case 'bool':
        if (value.kind !== 'boolean') throw this.invalid(field, value)
        // The literal is `true` or `false`, so its first letter decides.
        return out.flag(fieldNumber, this.source[value.at] === 't')
      case 'bytes':
      case 'string': {
        const bytes = value.kind === 'string' ? bytesOf(type, value.text) : undefined
        if (bytes === undefined) throw this.invalid(field, value)
        return writesDefault ? out.element(fieldNumber, bytes) : out.bytes(fieldNumber, bytes)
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
    const integer = this.parseNumber(field, value)
    if (integer === undefined) return
    if (writesDefault) this.out.chosen(field.number, integer)
    else this.out.bigint(field.number, integer)
  }

  /** Returns undefined for an unknown enum name, which is ignored like an unknown field. */
  private parseNumber(field: Field, value: JsonValue): bigint | undefined {
    const { type } = field
    if (type.kind === 'enum' && value.kind === 'string') return enumNamed(type, value.text)

    // A number may be given with or without quotes. Any other kind of value leaves the text empty, which is invalid.
    let text = ''
    if (value.kind === 'string') text = value.text
    else if (value.kind === 'number') text = this.source.slice(value.at, value.end)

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
    return new JsonError(
      `${protoErrorPrefix}syntax error (${position(this.source, value.at)}): unexpected token ${token}`,
    )
  }

  private errorAt({ at }: JsonValue, what: string): JsonError {
    return new JsonError(`${protoErrorPrefix}(${position(this.source, at)}): ${what}`)
  }
}

/** A string field is UTF-8, and a bytes field is base64. Returns undefined if the base64 is malformed. */
function bytesOf({ kind }: Scalar, text: string): Uint8Array | undefined {
  return kind === 'string' ? Buffer.from(text, 'utf8') : decodeBase64(text)
}

/**
 * Node.js's decoder accepts both alphabets, but never reports an error, so the text is validated here first. Line
 * breaks are allowed, because the `base64` command wraps its output, and etcd ignores them. They are counted rather
 * than removed, because replacing millions of characters would fill the heap.
 */
function decodeBase64(text: string): Uint8Array | undefined {
  const hasInvalidCharacter = /[^\w+/=\r\n-]/.test(text)
  if (hasInvalidCharacter) return undefined

  const paddingStart = text.includes('=') ? text.indexOf('=') : text.length
  const hasDigitsAfterPadding = /[^=\r\n]/.test(text.slice(paddingStart))
  if (hasDigitsAfterPadding) return undefined

  // Digits come in groups of four. Padding is optional, but if there is any, it must complete the last group. A last
  // group with a single digit is always invalid, because six bits do not make a byte.
  const padding = countOf('=', text)
  const digits = text.length - padding - countOf('\n', text) - countOf('\r', text)
  const hasValidPadding = padding === 0 || (padding <= 2 && (digits + padding) % 4 === 0)
  if (digits % 4 === 1 || !hasValidPadding) return undefined

  return Buffer.from(text.slice(0, paddingStart), 'base64')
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

  // Join the digits on both sides of the decimal point, and drop trailing zeros. For `1.20e2`, that gives `12`.
  const [, sign = '', units = '', decimals = '', exponent = '0'] = parts
  const digits = (units + decimals).replace(/0+$/, '')
  if (digits === '') return 0n

  // The value has `units.length + exponent` digits before its decimal point: 3 in the example. Those that `digits` does
  // not supply are zeros. If `digits` supplies more than that, the value has a fraction.
  const zeros = units.length + Number(exponent) - digits.length
  if (zeros < 0 || zeros > digitsMax) return undefined
  return BigInt(`${sign}${digits}${'0'.repeat(zeros)}`)
}

/** Whether the number fits the field's type. An enum has the range of an `int32`. */
function isInRange(number: bigint, kind: Field['type']['kind']): boolean {
  const bits = kind.endsWith('64') ? 64 : 32
  const truncated = kind.startsWith('u') ? BigInt.asUintN(bits, number) : BigInt.asIntN(bits, number)
  return truncated === number
}
