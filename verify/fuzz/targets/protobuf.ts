import * as client from '../../../packages/synod/src/wire/index.ts'
import { JsonError } from '../../../packages/server/src/http/json/json-error.ts'
import { JsonReader } from '../../../packages/server/src/http/json/json-text.ts'
import { writeJson } from '../../../packages/server/src/http/json/json-to-proto.ts'
import { readAsJson } from '../../../packages/server/src/http/json/proto-to-json.ts'
import { decode, encode } from '../../../packages/server/src/proto/codec.ts'
import { apiMethods, message, type Field, type Message } from '../../../packages/server/src/proto/interface.ts'
import type { MessageName } from '../../../packages/server/src/proto/message-types.ts'
import { messages } from '../../../packages/server/src/proto/schema.ts'
import { unlistedMessages } from '../../../packages/server/src/proto/unlisted-messages.ts'
import { present } from '../../../packages/synod/src/core/index.ts'
import { joined, mutate, type Draw } from '../draw.ts'
import { accepts, checkRoundTrip, type Target, type Targets } from '../target.ts'
import { mutateText } from '../text.ts'

const { ProtoReader, ProtoWriter, WireError } = client
const names = Object.keys({ ...messages, ...unlistedMessages }) as MessageName[]
const requests = new Set(apiMethods().map(({ request }) => request.name))

/** A random value for most fields of a message. */
function fieldsOf(draw: Draw, { fields }: Message, depth: number): object {
  const chosen = fields.filter(
    ({ type, oneof }) => (type.kind !== 'message' || depth < 5) && draw.chance(oneof === undefined ? 0.8 : 0.4),
  )
  return Object.fromEntries(
    chosen.map((field) => {
      const drawValue = (): unknown => valueOf(draw, field, depth)
      return [field.property, field.repeated ? Array.from({ length: draw.below(3) }, drawValue) : drawValue()]
    }),
  )
}

function valueOf(draw: Draw, { type }: Field, depth: number): unknown {
  if (type.kind === 'message') return fieldsOf(draw, type.message(), depth + 1)
  if (type.kind === 'enum') return draw.of([...type.byNumber.keys()])
  if (type.kind === 'bool') return draw.chance(0.5)
  if (type.kind === 'bytes') return draw.bytes(draw.below(10))
  if (type.kind === 'string') return draw.of(['', 'name', 'http://é:1'])
  const number = draw.of([0, 1, 300, 2 ** 31 - 1])
  return type.name === 'id' || type.name === 'leaseId' ? BigInt(number) << 32n : number
}

function sampleOf(draw: Draw, name: MessageName): Uint8Array {
  return encode(name, fieldsOf(draw, message(name), 0))
}

/** Transactions within transactions, so deep that a decoder without a limit would overflow the stack. */
function nested(draw: Draw): Uint8Array {
  const out = new ProtoWriter()
  const mark = out.begin()
  const listField = draw.of([2, 3])
  for (let depth = draw.below(20_000); depth > 0; depth--) {
    out.end(4, mark)
    out.end(listField, mark)
  }
  return out.finish()
}

function editedBytes(draw: Draw, name: MessageName): Uint8Array {
  const sample = sampleOf(draw, name)
  return name.startsWith('Txn') && draw.chance(0.05) ? nested(draw) : mutate(draw, sample, [sample])
}

/** An input is the number of a message type, followed by a body. */
function typedTarget(
  types: readonly MessageName[],
  body: (draw: Draw, name: MessageName) => Uint8Array,
  run: (name: MessageName, body: Uint8Array) => boolean,
): Target {
  return {
    input(draw) {
      const name = draw.of(types)
      return joined(Uint8Array.of(types.indexOf(name)), body(draw, name))
    },
    run: (input) => run(present(types[input[0] ?? 0], 'a message type'), input.subarray(1)),
  }
}

/** The handwritten decoders of the client package, for requests and responses. Each gets every input. */
const handwritten = Object.entries(client).flatMap(([name, read]) =>
  name.startsWith('read') ? [read as (input: client.ProtoReader) => unknown] : [],
)

function toJson(name: MessageName, bytes: Uint8Array): string {
  return JSON.stringify(readAsJson(message(name), bytes))
}

/** The gateway's output must be valid protobuf, so a `WireError` is a bug here. */
function fromJson(name: MessageName, text: string): object {
  const out = new ProtoWriter()
  writeJson(out, message(name), new JsonReader(text))
  return decode(name, out.finish())
}

/** etcd's API, as protobuf and as JSON. The inputs are generated from the schema, so they include every new message. */
export const protobufTargets: Targets = {
  protobuf: typedTarget(names, editedBytes, (name, bytes) =>
    accepts(() => checkRoundTrip(decode(name, bytes), (value) => decode(name, encode(name, value))), WireError),
  ),
  'client-messages': typedTarget(
    names.filter((name) => /Range|Put|Txn|Compaction|Watch|Lease|KeyValue/.test(name)),
    editedBytes,
    (_, bytes) => handwritten.map((read) => accepts(() => read(new ProtoReader(bytes)), WireError)).includes(true),
  ),
  gateway: typedTarget(
    names.filter((name) => requests.has(message(name).name)),
    (draw, name) => {
      const json = toJson(name, sampleOf(draw, name))
      return mutateText(draw, json, [json])
    },
    (name, bytes) => {
      const again = (value: object): object => fromJson(name, toJson(name, encode(name, value)))
      return accepts(() => checkRoundTrip(fromJson(name, Buffer.from(bytes).toString()), again), JsonError)
    },
  ),
}
