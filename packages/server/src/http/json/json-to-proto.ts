import type { ProtoWriter } from 'synod/internal/wire'
import type { Field, Message } from '../../proto/interface.ts'
import { JsonError, position, protoErrorPrefix, shortened } from './json-error.ts'
import { bytesOf, enumNamed, isInRange, parseInteger } from './json-scalars.ts'
import type { JsonReader } from './json-text.ts'
import type { JsonObject, JsonValue } from './json-value.ts'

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
    const isInOneof = field.oneof !== undefined
    if (!field.repeated) return this.writeSingle(field, value, isInOneof)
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
