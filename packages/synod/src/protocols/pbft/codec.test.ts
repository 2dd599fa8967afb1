import fc from 'fast-check'
import { expect, test } from 'vitest'
import { anyMessage, anyRecord, anyRequest } from '../../../test/fixtures/pbft/arbitrary-messages.ts'
import { crc32, Malformed, Reader, Writer } from '../../core/index.ts'
import { pbftCodec } from './codec.ts'
import { bundleMax, type Durable, type Message, type SingleMessage } from './messages.ts'
import { executedOf, initialState } from './state.ts'

// PBFT's messages and journal records survive a round trip, and invalid bytes throw only `Malformed`. fast-check
// generates the messages and records.

/** An encoded message or record. `control` has its fields, and `payload` the bytes of its commands. */
type Bytes = readonly [control: Uint8Array, payload: Uint8Array]

function bytesOf(write: (out: Writer) => void): Bytes {
  const out = new Writer()
  write(out)
  return [out.written.slice(), new Uint8Array(Buffer.concat(out.payload))]
}

function messageBytes(sent: Message): Bytes {
  return bytesOf((out) => pbftCodec.message(sent, out))
}

function recordBytes(written: Durable): Bytes {
  return bytesOf((out) => pbftCodec.record(written, out))
}

/** Passes if `read` either decodes the bytes or throws `Malformed`. Fails on any other error. */
function expectDecodedOrMalformed(read: (input: Reader) => unknown, [control, payload]: Bytes): void {
  try {
    read(new Reader(control, payload, crc32))
  } catch (error) {
    expect(error).toBeInstanceOf(Malformed)
  }
}

test('messages and records survive a round trip', () => {
  fc.assert(
    fc.property(anyMessage, anyRecord, (sent, written) => {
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

// A bundle carries several messages for one peer.
test('oversized and nested bundles are rejected', () => {
  const fetch = { type: 'fetch', after: 1 } as const
  const inner = { type: 'bundle', messages: [fetch] } as const
  const nested = { type: 'bundle', messages: [inner as unknown as SingleMessage] } as const
  const oversized = { type: 'bundle', messages: Array.from({ length: bundleMax + 1 }, () => fetch) } as const

  for (const bundle of [nested, oversized])
    expect(() => pbftCodec.readMessage(new Reader(...messageBytes(bundle), crc32))).toThrow(Malformed)
})

// An offer only describes a snapshot. The snapshot's file travels as the message's attachment, and a bundle has none.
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
  // The limit is 256 bytes.
  const bytes = messageBytes({
    type: 'checkpoint',
    sequence: 1,
    digest: '0'.repeat(64),
    signature: new Uint8Array(257),
  })

  expect(() => pbftCodec.readMessage(new Reader(...bytes, crc32))).toThrow('a signature has 257 bytes')
})

test('a decoded request does not retain its frame', () => {
  const bytes = messageBytes({ type: 'bundle', messages: fc.sample(anyRequest, 5) })

  const bundle = pbftCodec.readMessage(new Reader(...bytes, crc32))

  const messages = bundle.type === 'bundle' ? bundle.messages : []
  const commands = messages.flatMap((decoded) => ('command' in decoded ? [decoded.command] : []))
  // A command that was a view into the frame would have a buffer that is longer than itself.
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
  const anyOffset = fc.nat()
  const anyByte = fc.nat(255)

  fc.assert(
    fc.property(anyMessage, anyRecord, anyOffset, anyByte, (sent, written, at, value) => {
      const withChangedByte = ([control, payload]: Bytes): Bytes => [control.with(at % control.length, value), payload]

      expectDecodedOrMalformed((input) => pbftCodec.readMessage(input), withChangedByte(messageBytes(sent)))
      expectDecodedOrMalformed((input) => pbftCodec.readRecord(input), withChangedByte(recordBytes(written)))
    }),
  )
})
