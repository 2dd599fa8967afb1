import { isInstance } from 'synod/internal/core'
import { emptyHeader, noBytes, ProtoReader, ProtoWriter, RequestReader, WireError } from 'synod/internal/wire'
import { message, method } from './interface.ts'
import type { Field, Message, Scalar } from './interface.ts'
import type { Decoded, Encodable, MessageName, RequestOf, ResponseOf, UnaryPath } from './message-types.ts'

// Encodes and decodes any protobuf message of etcd's API, by interpreting the tables in schema.ts. Keys, watches and
// keep-alives have faster, handwritten codecs in `synod/internal/wire`.

/** Byte fields of the result are views into `bytes`: copy them to keep them. Throws `WireError`. */
export function decode<Name extends MessageName>(name: Name, bytes: Uint8Array): Decoded<Name> {
  // `RequestReader` enforces the limits on a client's request. Transactions have their own limits, in `decodeTxn`.
  const isLimited = name.endsWith('Request') && name !== 'TxnRequest'
  const input = isLimited ? new RequestReader(bytes) : new ProtoReader(bytes)
  return readMessage(input, message(name), 0) as Decoded<Name>
}

export function encode<Name extends MessageName>(name: Name, value: Encodable<Name>): Uint8Array {
  const out = new ProtoWriter()
  write(out, name, value)
  return out.finish().slice()
}

/** Writes the fields in front of what `out` holds, so a response's header can be written separately, afterwards. */
export function write<Name extends MessageName>(out: ProtoWriter, name: Name, value: Encodable<Name>): void {
  writeMessage(out, message(name), value)
}

/** `write` as a callback. */
export function writer<Name extends MessageName>(name: Name, value: Encodable<Name>): (out: ProtoWriter) => void {
  return (out) => write(out, name, value)
}

/** The arguments with which the client makes a call. */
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
    (input) => readMessage(input, response, 0) as ResponseOf<Path>,
  ]
}

type Properties = Record<string, unknown>

/** Only transactions nest without bound, and their own codec has its own limit. */
const depthMax = 100

function readMessage(input: ProtoReader, { fields }: Message, depth: number): Properties {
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
  // Numbers may be packed into one field.
  if (field.type.kind === 'enum' || field.type.kind === 'int32') input.enumerations(list as number[])
  else list.push(readValue(input, field, depth))
}

function readValue(input: ProtoReader, { type }: Field, depth: number): unknown {
  if (type.kind === 'enum') return input.enumeration()
  if (type.kind !== 'message') return scalarCodecs[type.name].read(input)

  const outer = input.enter()
  const value = readMessage(input, type.message(), depth + 1)
  input.leave(outer)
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

/** The writer goes backwards: from the last field to the first, and from the last element to the first. */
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

  // A default is sent only as an element of a list, or as the chosen field of a oneof.
  if (!repeated && oneof === undefined) return
  if (type.kind === 'bytes' || type.kind === 'string') out.element(number, noBytes)
  else out.chosen(number, 0n)
}

interface ScalarCodec {
  readonly zero: unknown
  readonly read: (input: ProtoReader) => unknown
  readonly write: (out: ProtoWriter, field: number, value: never) => void
}

const writeNumber: ScalarCodec['write'] = (out, field, value) => out.number(field, value)
const writeId: ScalarCodec['write'] = (out, field, value) => out.bigint(field, value)

/** Besides protobuf's types, there are `id` and `leaseId` (64 bits, as a bigint) and `thousandths` (a fraction). */
const scalarCodecs: Readonly<Record<Scalar['name'], ScalarCodec>> = {
  bool: { zero: false, read: (input) => input.flag(), write: (out, field, value) => out.flag(field, value) },
  bytes: { zero: noBytes, read: (input) => input.bytes(), write: (out, field, value) => out.bytes(field, value) },
  string: { zero: '', read: (input) => input.text(), write: (out, field, value) => out.text(field, value) },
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
