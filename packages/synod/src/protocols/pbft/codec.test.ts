import fc from 'fast-check'
import { expect, test } from 'vitest'
import { crc32, Malformed, Reader, Writer } from '../../core/index.ts'
import { pbftCodec } from './codec.ts'
import { bundleMax, type Durable, type Message, type SingleMessage } from './messages.ts'
import { executedOf, initialState } from './state.ts'

// Goal: messages and records survive a round trip, and foreign or corrupted bytes either decode or throw `Malformed`.
// Method: fast-check generates the messages and records from the following descriptions.

const signature = fc.uint8Array({ maxLength: 64 })
const id = fc.string({ maxLength: 8 })
const number = fc.maxSafeNat()
const digest = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) => Buffer.from(bytes).toString('hex'))
const signed = fc.record({ signer: id, signature })
const few = { maxLength: 3 }
const proposal = { view: number, sequence: number, digest }
const request = fc
  .record({ origin: id, sequence: number, bytes: fc.uint8Array({ maxLength: 20 }), signature })
  .map(({ origin, sequence, bytes, signature: requestSignature }) => ({
    type: 'request' as const,
    command: { origin, sequence, bytes, checksum: crc32(bytes) },
    content: 'operations' as const,
    signature: requestSignature,
  }))
const prePrepare = fc.record({ type: fc.constant('prePrepare' as const), ...proposal, signature })
const checkpoint = fc.record({ type: fc.constant('checkpoint' as const), sequence: number, digest, signature })
const stable = fc.record({ sequence: number, digest, votes: fc.array(signed, few) })
const prepared = fc.record({ ...proposal, prePrepare: signature, prepares: fc.array(signed, few) })
const certificate = fc.record({ ...proposal, commits: fc.array(signed, few) })
const entry = fc.record({ certificate, request: fc.option(request, { nil: undefined }) })
const viewChange = fc.record({
  type: fc.constant('viewChange' as const),
  view: number,
  signer: id,
  stable,
  prepared: fc.array(prepared, few),
  signature,
})
const newView = fc.record({
  type: fc.constant('newView' as const),
  view: number,
  viewChanges: fc.array(viewChange, few),
  prePrepares: fc.array(prePrepare, few),
  signature,
})
const single: fc.Arbitrary<SingleMessage> = fc.oneof(
  request,
  prePrepare,
  fc.record({ type: fc.constantFrom('prepare' as const, 'commit' as const), ...proposal, signature }),
  checkpoint,
  viewChange,
  newView,
  fc.record({
    type: fc.constant('status' as const),
    view: number,
    changing: fc.boolean(),
    decided: number,
    stable: number,
  }),
  fc.record({ type: fc.constant('stabilized' as const), stable }),
  fc.record({
    type: fc.constant('vouch' as const),
    index: number,
    digest,
    vouchers: fc.array(signed, few),
    asks: fc.boolean(),
  }),
  fc.record({ type: fc.constant('fetch' as const), after: number }),
  fc.record({ type: fc.constant('fetchRequest' as const), sequence: number, digest }),
  fc.record({ type: fc.constant('entries' as const), entries: fc.array(entry, few) }),
)
const message: fc.Arbitrary<Message> = fc.oneof(
  single,
  fc.record({
    type: fc.constant('bundle' as const),
    messages: fc.array(single, few),
  }),
)
const record: fc.Arbitrary<Durable> = fc.oneof(
  fc.record({
    type: fc.constant('prePrepared' as const),
    prePrepare,
    request: fc.option(request, { nil: undefined }),
  }),
  fc.record({ type: fc.constant('prepared' as const), certificate: prepared }),
  fc.record({ type: fc.constant('decided' as const), certificate, request: fc.option(request, { nil: undefined }) }),
  fc.record({ type: fc.constant('checkpoint' as const), checkpoint }),
  fc.record({ type: fc.constant('stable' as const), stable }),
  fc.record({ type: fc.constant('viewChange' as const), viewChange }),
  fc.record({ type: fc.constant('newView' as const), newView }),
)

/** An encoded message or record. `control` has its fields, and `payload` the bytes of its commands. */
type Bytes = readonly [control: Uint8Array, payload: Uint8Array]

function bytesOf(write: (out: Writer) => void): Bytes {
  const out = new Writer()
  write(out)
  return [out.control.slice(0, out.length), new Uint8Array(Buffer.concat(out.payload))]
}

function messageBytes(sent: Message): Bytes {
  return bytesOf((out) => pbftCodec.message(sent, out))
}

function recordBytes(written: Durable): Bytes {
  return bytesOf((out) => pbftCodec.record(written, out))
}

function expectDecodedOrMalformed(read: (input: Reader) => unknown, [control, payload]: Bytes): void {
  try {
    read(new Reader(control, payload, crc32))
  } catch (error) {
    expect(error).toBeInstanceOf(Malformed)
  }
}

test('messages and records survive a round trip', () => {
  fc.assert(
    fc.property(message, record, (sent, written) => {
      const messageInput = new Reader(...messageBytes(sent), crc32)
      const recordInput = new Reader(...recordBytes(written), crc32)

      expect(pbftCodec.readMessage(messageInput)).toEqual(sent)
      expect(pbftCodec.readRecord(recordInput)).toEqual(written)

      // No bytes are left over.
      messageInput.done()
      recordInput.done()
    }),
  )
})

test('oversized and nested bundles are rejected', () => {
  const fetch = { type: 'fetch', after: 1 } as const
  const inner = { type: 'bundle', messages: [fetch] } as const
  const nested = { type: 'bundle', messages: [inner as unknown as SingleMessage] } as const
  const oversized = { type: 'bundle', messages: Array.from({ length: bundleMax + 1 }, () => fetch) } as const

  for (const bundle of [nested, oversized])
    expect(() => pbftCodec.readMessage(new Reader(...messageBytes(bundle), crc32))).toThrow(Malformed)
})

test('an offer inside a bundle is malformed, because it would be installed without its file', () => {
  const state = initialState(['a', 'b', 'c', 'd'])
  const snapshot = {
    id: { index: 1, term: 0, membership: state.membership },
    executed: executedOf(state),
    vouchers: [],
  }
  const bytes = messageBytes({ type: 'bundle', messages: [{ type: 'offer', snapshot }] })

  expect(() => pbftCodec.readMessage(new Reader(...bytes, crc32))).toThrow('must not contain a snapshot offer')
})

test('signature size is limited, because replicas forward request signatures without verifying them', () => {
  const bytes = messageBytes({
    type: 'checkpoint',
    sequence: 1,
    digest: '0'.repeat(64),
    signature: new Uint8Array(257),
  })

  expect(() => pbftCodec.readMessage(new Reader(...bytes, crc32))).toThrow('a signature has 257 bytes')
})

test('a decoded request does not retain its frame', () => {
  const bytes = messageBytes({ type: 'bundle', messages: fc.sample(request, 5) })

  const bundle = pbftCodec.readMessage(new Reader(...bytes, crc32))

  const messages = bundle.type === 'bundle' ? bundle.messages : []
  const commands = messages.flatMap((decoded) => ('command' in decoded ? [decoded.command] : []))
  const extraBytes = commands.map((command) => command.bytes.buffer.byteLength - command.bytes.length)
  expect(extraBytes).toEqual([0, 0, 0, 0, 0])
})

test('random bytes either decode or throw Malformed', () => {
  // The first byte is a tag for the type. PBFT's tags start at 65, so all of these but 64 get past that byte.
  const tags = Array.from({ length: 18 }, (_, i) => 64 + i)

  fc.assert(
    fc.property(fc.constantFrom(...tags), fc.uint8Array(), (tag, bytes) => {
      const control = Uint8Array.of(tag, ...bytes)
      expectDecodedOrMalformed((input) => pbftCodec.readMessage(input), [control, new Uint8Array(0)])
      expectDecodedOrMalformed((input) => pbftCodec.readRecord(input), [control, new Uint8Array(0)])
    }),
  )
})

test('corrupted messages and records either decode or throw Malformed', () => {
  fc.assert(
    fc.property(message, record, fc.nat(), fc.nat(255), (sent, written, at, value) => {
      const withChangedByte = ([control, payload]: Bytes): Bytes => [control.with(at % control.length, value), payload]

      expectDecodedOrMalformed((input) => pbftCodec.readMessage(input), withChangedByte(messageBytes(sent)))
      expectDecodedOrMalformed((input) => pbftCodec.readRecord(input), withChangedByte(recordBytes(written)))
    }),
  )
})
