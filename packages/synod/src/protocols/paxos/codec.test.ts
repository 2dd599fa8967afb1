import fc from 'fast-check'
import { expect, test } from 'vitest'
import { crc32, Malformed, Reader, Writer } from '../../core/index.ts'
import { paxosCodec } from './codec.ts'
import type { Durable, Message } from './messages.ts'

// Goal: messages and records survive a round trip, and invalid bytes throw `Malformed`.
const value = fc
  .record({ origin: fc.string({ maxLength: 8 }), sequence: fc.maxSafeNat(), bytes: fc.uint8Array({ maxLength: 20 }) })
  .map(({ origin, sequence, bytes }) => ({ origin, sequence, bytes, checksum: crc32(bytes) }))
const ballot = fc.record({ round: fc.maxSafeNat(), id: fc.string({ maxLength: 8 }) })
const proposal = fc.record({ ballot, value })
const message: fc.Arbitrary<Message> = fc.oneof(
  value.map((wish) => ({ type: 'wish' as const, value: wish })),
  ballot.map((prepared) => ({ type: 'prepare' as const, ballot: prepared })),
  fc.record({ type: fc.constant('promise' as const), ballot, accepted: fc.option(proposal, { nil: undefined }) }),
  fc.record({ type: fc.constantFrom('accept' as const, 'accepted' as const, 'chosen' as const), ballot, value }),
  fc.record({ type: fc.constant('refused' as const), ballot, promised: ballot }),
)
const record: fc.Arbitrary<Durable> = fc.oneof(
  fc.record({ type: fc.constant('began' as const), round: fc.maxSafeNat() }),
  fc.record({ type: fc.constant('promised' as const), ballot }),
  fc.record({ type: fc.constantFrom('accepted' as const, 'chosen' as const), ballot, value }),
)

/** Reads what was written. */
function readerOf(out: Writer): Reader {
  const payload = new Uint8Array(out.payload.flatMap((bytes) => [...bytes]))
  return new Reader(out.written.slice(), payload, crc32)
}

test('messages and records survive a round trip', () => {
  fc.assert(
    fc.property(message, record, (sent, written) => {
      const messageOut = new Writer()
      const recordOut = new Writer()

      paxosCodec.message(sent, messageOut)
      paxosCodec.record(written, recordOut)

      expect(paxosCodec.readMessage(readerOf(messageOut))).toEqual(sent)
      expect(paxosCodec.readRecord(readerOf(recordOut))).toEqual(written)
    }),
  )
})

test('decoding arbitrary bytes throws only Malformed', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      for (const method of ['readMessage', 'readRecord'] as const) {
        try {
          paxosCodec[method](new Reader(bytes))
        } catch (error) {
          expect(error).toBeInstanceOf(Malformed)
        }
      }
    }),
  )
})
