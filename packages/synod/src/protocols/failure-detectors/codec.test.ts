import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { detectorCodec } from './codec.ts'
import type { DetectorMessage } from './messages.ts'

// Goal: messages and records survive a round trip, and invalid bytes throw `Malformed`. Method: generated messages and
// random bytes.

const stamp = { incarnation: fc.maxSafeNat(), sequence: fc.maxSafeNat() }
const message: fc.Arbitrary<DetectorMessage> = fc.oneof(
  fc.record({ type: fc.constantFrom('heartbeat' as const, 'ask' as const, 'alive' as const), ...stamp }),
  fc.record({
    type: fc.constant('suspicions' as const),
    suspected: fc.array(fc.string({ minLength: 1, maxLength: 4 })),
    ...stamp,
  }),
)

function written(write: (out: Writer) => void): Uint8Array {
  const out = new Writer()
  write(out)
  return out.written.slice()
}

test('messages and records survive a round trip', () => {
  fc.assert(
    fc.property(message, fc.maxSafeNat(), (sent, incarnation) => {
      const input = new Reader(written((out) => detectorCodec.message(sent, out)))
      expect(detectorCodec.readMessage(input)).toEqual(sent)
      input.done()

      const record = { type: 'life' as const, incarnation }
      const recordInput = new Reader(written((out) => detectorCodec.record(record, out)))
      expect(detectorCodec.readRecord(recordInput)).toEqual(record)
    }),
  )
})

test('decoding arbitrary bytes throws only Malformed', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      for (const method of ['readMessage', 'readRecord'] as const) {
        try {
          detectorCodec[method](new Reader(bytes))
        } catch (error) {
          expect(error).toBeInstanceOf(Malformed)
        }
      }
    }),
  )
})
