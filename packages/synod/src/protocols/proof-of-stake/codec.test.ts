import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { proofOfStakeBlocks } from './block.ts'
import { proofOfStakeCodec } from './codec.ts'
import type { Durable, Message } from './messages.ts'
import type { Proof } from './vote.ts'

// Goal: messages and records survive a round trip, and invalid bytes throw `Malformed`. Method: fast-check generates
// them from the parts below. They need only the right shape, because the codec verifies no signature.

const id = fc.uint8Array({ minLength: 32, maxLength: 32 }).map((bytes) => Buffer.from(bytes).toString('hex'))
const text = fc.string({ maxLength: 8 })
const signature = fc.uint8Array({ maxLength: 64 })
const checkpoint = fc.record({ epoch: fc.maxSafeNat(), root: id })
const vote = fc.record({ validator: text, source: checkpoint, target: checkpoint, head: id, signature })
const seal = fc.record({ id, signature })
/** Evidence that a producer has signed two blocks for one slot. */
const equivocation = fc.record({ producer: text, slot: fc.maxSafeNat(), blocks: fc.tuple(seal, seal) })
const blockContent = fc.record({
  parent: id,
  producer: text,
  slot: fc.maxSafeNat(),
  payments: fc.constant([]),
  equivocations: fc.array(equivocation, { maxLength: 2 }),
  votes: fc.array(vote, { maxLength: 3 }),
  // A proof is a pair of conflicting votes.
  proofs: fc.array(
    fc.tuple(vote, vote).map((pair): Proof => pair),
    { maxLength: 2 },
  ),
})
const chainId = '00'.repeat(32)
/** A block's ID cannot be random, because the decoder computes it from the content. `sign` adds the right one. */
const block = blockContent.chain((content) =>
  signature.map((bytes) => proofOfStakeBlocks.sign(chainId, content, { sign: () => bytes })),
)

const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({ type: fc.constant('blocks' as const), blocks: fc.array(block, { maxLength: 2 }), wanted: id }),
  fc.record({ type: fc.constant('vote' as const), vote }),
)
const record: fc.Arbitrary<Durable> = fc.oneof(
  fc.record({ type: fc.constant('block' as const), block }),
  fc.record({ type: fc.constant('decided' as const), id }),
  fc.record({ type: fc.constant('caught' as const), equivocation }),
  fc.record({ type: fc.constant('signed' as const), vote }),
  fc.record({ type: fc.constant('produced' as const), slot: fc.maxSafeNat() }),
  fc.record({ type: fc.constant('trusted' as const), checkpoint }),
)

/** Returns a reader of the bytes that were written. */
function readerOf(out: Writer): Reader {
  return new Reader(out.written.slice())
}

test('messages and records survive a round trip', () => {
  fc.assert(
    fc.property(message, record, (sent, written) => {
      const messageOut = new Writer()
      const recordOut = new Writer()

      proofOfStakeCodec.message(sent, messageOut)
      proofOfStakeCodec.record(written, recordOut)

      expect(proofOfStakeCodec.readMessage(readerOf(messageOut))).toEqual(sent)
      expect(proofOfStakeCodec.readRecord(readerOf(recordOut))).toEqual(written)
    }),
    { numRuns: 20 },
  )
})

test('decoding arbitrary bytes throws only Malformed', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => {
      const readers: ((input: Reader) => unknown)[] = [
        (input) => proofOfStakeCodec.readMessage(input),
        (input) => proofOfStakeCodec.readRecord(input),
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
