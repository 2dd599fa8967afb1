import { ProtoReader } from 'synod/internal/wire'
import type { Field, Message } from '../../proto/interface.ts'

// Converts protobuf responses to the JSON of etcd's gateway. There are two converters with the same output.
// `readAsJson` builds an object, which suits a small message. `jsonPieces` generates text piece by piece, so that a
// large message never has to be in the heap as a whole.

/** A message as etcd's gateway writes it. */
export type JsonMessage = { readonly [name: string]: unknown }

/** Fields have their .proto names, 64-bit integers are strings, and bytes are base64. Default values are omitted. */
export function readAsJson(type: Message, bytes: Uint8Array): JsonMessage {
  return readMessage(type, new ProtoReader(bytes))
}

/** A message up to this size is converted in one piece. */
export const pieceBytes: number = 48 * 1024

/**
 * The text of `readAsJson` in pieces of bounded length, for a message of any size. The elements of a repeated field
 * must be adjacent, as they are in every message that Synod writes.
 */
export function* jsonPieces(type: Message, bytes: Uint8Array): Generator<string> {
  if (bytes.length <= pieceBytes) {
    yield JSON.stringify(readAsJson(type, bytes))
    return
  }

  // Each element of a list is a separate field on the wire. Comparing a field with the previous one shows where a list
  // begins and ends.
  const input = new ProtoReader(bytes)
  let previous: Field | undefined
  yield '{'
  // `next` returns the next field's number, or 0 at the end of the message.
  for (let number = input.next(); number !== 0; number = input.next()) {
    const field = type.byNumber.get(number)
    if (field === undefined) {
      input.skip()
      continue
    }

    const value = valuePieces(field, input)
    if (value === undefined) continue

    yield separator(previous, field)
    yield* value
    previous = field
  }

  yield previous?.repeated === true ? ']}' : '}'
}

/** The text that comes before a value of `field`. For example, after the list `kvs`, it may be `],"count":`. */
function separator(previous: Field | undefined, field: Field): string {
  const continuesList = previous === field
  if (continuesList) return ','

  let closing = ''
  if (previous !== undefined) closing = previous.repeated ? '],' : ','
  const opening = field.repeated ? '[' : ''
  return `${closing}"${field.name}":${opening}`
}

/** Reads one value, and returns its text in pieces. Returns undefined for a default value that JSON omits. */
function valuePieces(field: Field, input: ProtoReader): Iterable<string> | undefined {
  const { type } = field
  if (type.kind === 'message') return jsonPieces(type.message(), input.bytes())
  if (type.kind === 'bytes') {
    const bytes = input.bytes()
    return bytes.length === 0 && !showsDefault(field) ? undefined : base64Pieces(bytes)
  }

  const value = readField(field, input)
  return isDefault(field, value) && !showsDefault(field) ? undefined : [JSON.stringify(value)]
}

/** A zero or empty value is normally omitted. It is shown only as an element of a list, or as the field of a oneof. */
function showsDefault({ repeated, oneof }: Field): boolean {
  return repeated || oneof !== undefined
}

/** Base64 encodes three bytes at a time. `pieceBytes` is a multiple of three, so only the last piece gets padding. */
function* base64Pieces(bytes: Uint8Array): Generator<string> {
  yield '"'
  for (let at = 0; at < bytes.length; at += pieceBytes) yield base64(bytes.subarray(at, at + pieceBytes))
  yield '"'
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')
}

function readMessage(type: Message, input: ProtoReader): JsonMessage {
  const json: Record<string, unknown> = {}
  for (let number = input.next(); number !== 0; number = input.next()) {
    const field = type.byNumber.get(number)
    // The fields that Synod has added to etcd's messages are not in `byNumber`. They are available only over gRPC.
    if (field === undefined) {
      input.skip()
      continue
    }

    const value = readField(field, input)
    if (field.repeated) {
      const list = json[field.name]
      if (Array.isArray(list)) list.push(value)
      else json[field.name] = [value]
    } else if (showsDefault(field) || !isDefault(field, value)) {
      json[field.name] = value
    }
  }
  return json
}

function readField({ type }: Field, input: ProtoReader): unknown {
  switch (type.kind) {
    case 'message': {
      // `enter` confines the reader to the nested message, and `leave` restores the outer bound.
      const outerEnd = input.enter()
      const value = readMessage(type.message(), input)
      input.leave(outerEnd)
      return value
    }
    case 'enum': {
      const number = input.enumeration()
      return type.byNumber.get(number) ?? number
    }
    case 'bool':
      return input.flag()
    case 'bytes':
      return base64(input.bytes())
    case 'string':
      return input.text()
    case 'int32':
      // An enum is encoded as an `int32`, so the same method reads both.
      return input.enumeration()
    case 'uint32':
      return input.uint32()
    case 'int64':
      return String(input.int64())
    case 'uint64':
      return String(input.uint64())
  }
}

function isDefault({ type }: Field, value: unknown): boolean {
  if (type.kind === 'enum') return value === type.byNumber.get(0)
  // 64-bit integers are strings in JSON.
  return value === 0 || value === '0' || value === '' || value === false
}
