import { isInstance } from 'synod/internal/core'
import { emptyHeader, noBytes, ProtoReader, ProtoWriter, RequestReader, WireError } from 'synod/internal/wire'
import { message, method } from './interface.ts'
import type { Field, Message, Scalar } from './interface.ts'
import type { Decoded, Encodable, MessageName, RequestOf, ResponseOf, UnaryPath } from './message-types.ts'

// Encodes and decodes any protobuf message of etcd's API, by interpreting the tables in schema.ts. `message(name)` and
// `method(path)` look up a definition there. Keys, watches and keep-alives also have faster, handwritten codecs in
// `synod/internal/wire`.
//
// A `ProtoWriter` fills its buffer backwards, so whatever is written last comes first on the wire.

/** Byte fields of the result are views into `bytes`: copy them to keep them. Throws `WireError`. */
export function decode<Name extends MessageName>(name: Name, bytes: Uint8Array): Decoded<Name> {
  // `RequestReader` enforces the limits on a client's request. A transaction is read without them, because it has
  // limits of its own, which the KV service applies.
  const isLimited = name.endsWith('Request') && name !== 'TxnRequest'
  const input = isLimited ? new RequestReader(bytes) : new ProtoReader(bytes)
  return readMessage(input, message(name)) as Decoded<Name>
}

export function encode<Name extends MessageName>(name: Name, value: Encodable<Name>): Uint8Array {
  const out = new ProtoWriter()
  write(out, name, value)
  return out.finish().slice()
}

/** Writes the fields in front of what `out` holds. A response's header can then be added in front of them. */
export function write<Name extends MessageName>(out: ProtoWriter, name: Name, value: Encodable<Name>): void {
  writeMessage(out, message(name), value)
}

/** Returns a function that calls `write` with these arguments. */
export function writer<Name extends MessageName>(name: Name, value: Encodable<Name>): (out: ProtoWriter) => void {
  return (out) => write(out, name, value)
}

/**
 * The arguments of the client's `ask` method: what to call, how to encode the request, and how to decode the response.
 */
export type Rpc<Response> = readonly [
  path: string,
  write: (out: ProtoWriter) => void,
  read: (input: ProtoReader) => Response,
]

/** For example, `client.ask(...rpc('/etcdserverpb.Cluster/MemberList', { linearizable: true }))`. */
export function rpc<Path extends UnaryPath>(path: Path, fields?: RequestOf<Path>): Rpc<ResponseOf<Path>> {
  const { request, response } = method(path)
  return [
    path,
    (out) => writeMessage(out, request, fields ?? {}),
    (input) => readMessage(input, response) as ResponseOf<Path>,
  ]
}

type Properties = Record<string, unknown>

/** Bounds the recursion. Only transactions can nest this deeply, and their handwritten codec has a limit of its own. */
const depthMax = 100

/** `depth` is the number of messages that enclose this one. */
function readMessage(input: ProtoReader, { fields }: Message, depth = 0): Properties {
  if (depth > depthMax) throw new WireError('proto: exceeded max recursion depth')

  const result: Properties = {}
  for (const field of fields) result[field.property] = defaultOf(field)

  // `next` returns the next field's number, or 0 at the end of the message.
  for (let number = input.next(); number !== 0; number = input.next()) {
    const field = fields.find((candidate) => candidate.number === number)
    if (field === undefined) {
      input.skip()
    } else if (field.repeated) {
      readElements(input, field, result[field.property] as unknown[], depth)
    } else {
      if (field.oneof !== undefined) clearOneof(result, fields, field.oneof)
      result[field.property] = readValue(input, field, depth)
    }
  }
  return result
}

/** Of several fields of a oneof, the last on the wire wins. */
function clearOneof(result: Properties, fields: readonly Field[], oneof: string): void {
  for (const field of fields) if (field.oneof === oneof) result[field.property] = undefined
}

function readElements(input: ProtoReader, field: Field, list: unknown[], depth: number): void {
  // A list of numbers may arrive as one field per element, or packed into a single field. `enumerations` reads both.
  if (field.type.kind === 'enum' || field.type.kind === 'int32') input.enumerations(list as number[])
  else list.push(readValue(input, field, depth))
}

function readValue(input: ProtoReader, { type }: Field, depth: number): unknown {
  if (type.kind === 'enum') return input.enumeration()
  if (type.kind !== 'message') return scalarCodecs[type.name].read(input)

  // `enter` confines the reader to the nested message, and `leave` restores the outer bound.
  const outerEnd = input.enter()
  const value = readMessage(input, type.message(), depth + 1)
  input.leave(outerEnd)
  return value
}

/**
 * The value of a field that is absent. A missing header is read as an empty one, and any other message as undefined.
 */
function defaultOf({ type, repeated, oneof }: Field): unknown {
  if (repeated) return []
  if (oneof !== undefined) return undefined
  if (type.kind === 'message') return type.message() === message('ResponseHeader') ? emptyHeader : undefined
  return type.kind === 'enum' ? 0 : scalarCodecs[type.name].zero
}

/** Because the writer goes backwards, fields and the elements of lists are written from last to first. */
function writeMessage(out: ProtoWriter, { fields }: Message, properties: Properties): void {
  for (const field of fields.toReversed()) {
    const value = properties[field.property]
    if (value === undefined) continue

    const elements = field.repeated ? (value as unknown[]).toReversed() : [value]
    for (const element of elements) writeValue(out, field, element)
  }
}

function writeValue(out: ProtoWriter, { type, number, repeated, oneof }: Field, value: unknown): void {
  if (type.kind === 'message') {
    const mark = out.begin()
    writeMessage(out, type.message(), value as Properties)
    return out.end(number, mark)
  }

  const { zero, write: writeScalar } = scalarCodecs[type.kind === 'enum' ? 'int32' : type.name]
  const isDefault = value === zero || (isInstance(value, Uint8Array) && value.length === 0)
  if (!isDefault) return writeScalar(out, number, value as never)

  // Protobuf omits a field that has its default value, and so do the scalar writers. But an element of a list must keep
  // its place, and a field of a oneof must show that it was chosen. `element` and `chosen` write even an empty value.
  const mustBeSent = repeated || oneof !== undefined
  if (!mustBeSent) return

  if (type.kind === 'bytes' || type.kind === 'string') out.element(number, noBytes)
  else out.chosen(number, 0n)
}

interface ScalarCodec {
  /** The default value. */
  readonly zero: unknown
  readonly read: (input: ProtoReader) => unknown
  /** The type of `value` differs between codecs, and `never` lets all of them fit this signature. */
  readonly write: (out: ProtoWriter, field: number, value: never) => void
}

const writeNumber: ScalarCodec['write'] = (out, field, value) => out.number(field, value)
const writeId: ScalarCodec['write'] = (out, field, value) => out.bigint(field, value)

/**
 * Besides protobuf's types, the schema has three of its own. `id` and `leaseId` are 64-bit integers that are decoded as
 * bigints. `thousandths` is a fraction that is multiplied by 1,000 to be sent as an integer.
 */
const scalarCodecs: Readonly<Record<Scalar['name'], ScalarCodec>> = {
  bool: { zero: false, read: (input) => input.flag(), write: (out, field, value) => out.flag(field, value) },
  bytes: { zero: noBytes, read: (input) => input.bytes(), write: (out, field, value) => out.bytes(field, value) },
  string: { zero: '', read: (input) => input.text(), write: (out, field, value) => out.text(field, value) },
  // On the wire, an enum is an `int32`, so one method reads both.
  int32: { zero: 0, read: (input) => input.enumeration(), write: writeNumber },
  uint32: { zero: 0, read: (input) => input.uint32(), write: writeNumber },
  int64: { zero: 0, read: (input) => input.number(), write: writeNumber },
  uint64: { zero: 0, read: (input) => input.number(), write: writeNumber },
  id: { zero: 0n, read: (input) => input.uint64(), write: writeId },
  leaseId: { zero: 0n, read: (input) => input.int64(), write: writeId },
  thousandths: {
    zero: 0,
    read: (input) => input.number() / 1000,
    write: (out, field, value) => out.number(field, Math.min(Math.round(value * 1000), Number.MAX_SAFE_INTEGER)),
  },
}
