import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { delegatedProofOfStakeBlocks } from './block.ts'
import { delegatedProofOfStakeCodec } from './codec.ts'
import type { Durable, Message } from './messages.ts'

// Goal: messages and records survive a round trip, and invalid bytes throw `Malformed`.
const id = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) => Buffer.from(bytes).toString('hex'))
const text = fc.string({ maxLength: 8 })
const signature = fc.uint8Array({ maxLength: 64 })
const choice = fc.record({
  holder: text,
  producers: fc.array(text, { maxLength: 4 }),
  sequence: fc.maxSafeNat(),
  signature,
})
const seal = fc.record({ id, signature })
const equivocation = fc.record({ producer: text, slot: fc.maxSafeNat(), blocks: fc.tuple(seal, seal) })
const readiness = fc.record({ producer: text, head: id, signature })
const block = fc
  .record(
    {
      parent: id,
      producer: text,
      slot: fc.maxSafeNat(),
      confirmsFrom: fc.maxSafeNat(),
      payments: fc.constant([]),
      equivocations: fc.array(equivocation, { maxLength: 2 }),
      choices: fc.array(choice, { maxLength: 3 }),
      readiness: fc.array(readiness, { minLength: 1, maxLength: 2 }),
    },
    { requiredKeys: ['parent', 'producer', 'slot', 'confirmsFrom', 'payments', 'equivocations', 'choices'] },
  )
  .chain((content) =>
    signature.map((bytes) => delegatedProofOfStakeBlocks.sign('00'.repeat(32), content, { sign: () => bytes })),
  )
const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({ type: fc.constant('blocks' as const), blocks: fc.array(block, { maxLength: 2 }), wanted: id }),
  fc.record({ type: fc.constant('choice' as const), choice }),
  fc.record({ type: fc.constant('ready' as const), readiness }),
)
const record: fc.Arbitrary<Durable> = fc.oneof(
  fc.record({ type: fc.constantFrom('block' as const, 'produced' as const), block }),
  fc.record({ type: fc.constant('decided' as const), id }),
  fc.record({ type: fc.constant('caught' as const), equivocation }),
  fc.record({ type: fc.constant('voted' as const), choice }),
  fc.record({ type: fc.constant('rules' as const), safeElectionsFrom: fc.maxSafeNat() }),
)

function readerOf(out: Writer): Reader {
  return new Reader(out.written.slice())
}

test('messages and records survive a round trip', () => {
  fc.assert(
    fc.property(message, record, (sent, written) => {
      const messageOut = new Writer()
      const recordOut = new Writer()

      delegatedProofOfStakeCodec.message(sent, messageOut)
      delegatedProofOfStakeCodec.record(written, recordOut)

      expect(delegatedProofOfStakeCodec.readMessage(readerOf(messageOut))).toEqual(sent)
      expect(delegatedProofOfStakeCodec.readRecord(readerOf(recordOut))).toEqual(written)
    }),
    { numRuns: 20 },
  )
})

test('an unknown type code is malformed', () => {
  // A record begins with the number of its type. No type of record has one of these.
  for (const number of [0, 100, 200])
    expect(() => delegatedProofOfStakeCodec.readRecord(new Reader(Uint8Array.of(number)))).toThrow(Malformed)
})
