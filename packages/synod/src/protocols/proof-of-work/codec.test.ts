import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { blockOf } from './block.ts'
import { proofOfWorkCodec } from './codec.ts'
import type { Durable, Message } from './messages.ts'

// Goal: messages and records survive a round trip, and invalid bytes throw `Malformed`.
const u32 = fc.integer({ min: 0, max: 0xffff_ffff })
const id = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) => Buffer.from(bytes).toString('hex'))
const text = fc.string({ maxLength: 8 })
const payment = fc.record({
  chain: id,
  from: text,
  to: text,
  amount: fc.maxSafeNat(),
  sequence: fc.maxSafeNat(),
  expiry: fc.maxSafeNat(),
  signature: fc.uint8Array({ maxLength: 64 }),
})
const block = fc
  .record({
    parent: id,
    producer: text,
    payments: fc.array(payment, { maxLength: 3 }),
    time: u32,
    bits: u32,
    nonce: u32,
  })
  .map(({ nonce, ...content }) => blockOf(content, nonce))
const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({ type: fc.constant('blocks' as const), blocks: fc.array(block, { maxLength: 3 }), wanted: id }),
  fc.record({ type: fc.constant('ask' as const), wanted: id, known: fc.array(id, { maxLength: 3 }) }),
  fc.record({ type: fc.constant('head' as const), id }),
  fc.record({ type: fc.constant('pay' as const), payment }),
  fc.record({ type: fc.constant('recorded' as const), height: fc.maxSafeNat() }),
)
const record: fc.Arbitrary<Durable> = fc.oneof(
  fc.record({ type: fc.constant('block' as const), block }),
  fc.record({ type: fc.constant('decided' as const), id }),
)

function readerOf(out: Writer): Reader {
  return new Reader(out.written.slice())
}

test('messages and records survive a round trip', () => {
  fc.assert(
    fc.property(message, record, (sent, written) => {
      const messageOut = new Writer()
      const recordOut = new Writer()

      proofOfWorkCodec.message(sent, messageOut)
      proofOfWorkCodec.record(written, recordOut)

      expect(proofOfWorkCodec.readMessage(readerOf(messageOut))).toEqual(sent)
      expect(proofOfWorkCodec.readRecord(readerOf(recordOut))).toEqual(written)
    }),
    { numRuns: 30 },
  )
})

test('decoding arbitrary bytes throws only Malformed', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      const readers: ((input: Reader) => unknown)[] = [
        (input) => proofOfWorkCodec.readMessage(input),
        (input) => proofOfWorkCodec.readRecord(input),
      ]

      for (const read of readers) {
        try {
          read(new Reader(bytes))
        } catch (error) {
          expect(error).toBeInstanceOf(Malformed)
        }
      }
    }),
  )
})
