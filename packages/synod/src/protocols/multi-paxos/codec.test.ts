import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Malformed, Reader, simpleMembership, Writer } from '../../core/index.ts'
import { multiPaxosCodec } from './codec.ts'
import type { Durable, Message } from './messages.ts'

// Goal: the codec reads back what it wrote, and rejects anything else as `Malformed`. Method: fast-check generates
// messages and records from the arbitraries below.

const number = fc.oneof(fc.nat(), fc.maxSafeNat())
const node = fc.string({ maxLength: 12 })
const nodes = fc.array(node, { maxLength: 3 })
const flag = fc.boolean()
const type = <const T extends string>(name: T): fc.Arbitrary<T> => fc.constant(name)
const optional = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(of, { nil: undefined })
const listOf = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(of, { maxLength: 4 })
const membership = fc
  .array(fc.stringMatching(/^[a-z]{1,5}$/), { maxLength: 4 })
  .map((voters) => simpleMembership(voters))
const command = fc.record({
  origin: node,
  sequence: number,
  checksum: fc.nat(),
  bytes: fc.uint8Array({ maxLength: 40 }),
})
const value = fc.oneof(
  fc.record({ term: number }),
  fc.record({ term: number, command }),
  fc.record({ term: number, membership }),
)
const ballot = fc.record({ round: number, id: node })
const accepted = fc.record({ ballot, value })
const placed = fc.record({ slot: number, ballot, value })
const proposal = fc.record({ slot: number, value })
const snapshot = fc.record({ index: number, term: number, membership })
const members = fc.record({ index: number, members: nodes })

const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({ type: type('canvass'), round: number, decided: number }),
  fc.record({ type: type('support'), round: number, granted: flag, promised: ballot, decided: number }),
  fc.record({ type: type('prepare'), ballot, from: number, transfer: flag }),
  fc.record({
    type: type('promise'),
    ballot,
    from: number,
    through: optional(number),
    accepted: listOf(placed),
    decided: number,
  }),
  fc.record({
    type: type('accept'),
    ballot,
    proposals: listOf(proposal),
    decided: number,
    stable: number,
    round: number,
  }),
  fc.record({ type: type('accepted'), ballot, slots: listOf(number), decided: number, round: number }),
  fc.record({ type: type('refused'), promised: ballot }),
  fc.record({ type: type('handOver'), ballot }),
  fc.record({ type: type('learn'), from: number }),
  fc.record({ type: type('chosen'), first: number, values: listOf(accepted), decided: number }),
  fc.record({ type: type('installSnapshot'), snapshot }),
  fc.record({ type: type('askPromise') }),
  fc.record({ type: type('tellPromise'), promised: ballot, lastIndex: number, memberships: listOf(members) }),
)

const repair = fc.record({
  through: number,
  known: flag,
  round: optional(number),
  awaiting: nodes,
  told: nodes,
  members: listOf(members),
})
const hardState = { promised: ballot, decided: number }
const durable: fc.Arbitrary<Durable> = fc.oneof(
  fc.record({ type: type('hard'), ...hardState }),
  fc.record({ type: type('accepted'), ...hardState, accepted: listOf(placed) }),
  fc.record({ type: type('snapshot'), ...hardState, snapshot, through: number }),
  fc.record({
    type: type('checkpoint'),
    ...hardState,
    last: number,
    snapshot: optional(snapshot),
    memberships: fc.array(fc.record({ index: number, membership }), { minLength: 1, maxLength: 3 }),
    repair: optional(repair),
  }),
  fc.record({ type: type('repairing'), ...hardState, repair }),
  fc.record({ type: type('repaired'), ...hardState, digest: fc.nat() }),
)

/** Reads what was written. */
function readerOf(out: Writer): Reader {
  const payload = new Uint8Array(out.payload.flatMap((bytes) => [...bytes]))
  return new Reader(out.written.slice(), payload)
}

describe('the codec', () => {
  test('reads every message as it was written', () => {
    fc.assert(
      fc.property(message, (sent) => {
        const out = new Writer()
        multiPaxosCodec.message(sent, out)

        const input = readerOf(out)
        expect(multiPaxosCodec.readMessage(input)).toEqual(sent)
        input.done()
      }),
    )
  })

  test('reads every record as it was written', () => {
    fc.assert(
      fc.property(durable, (written) => {
        const out = new Writer()
        multiPaxosCodec.record(written, out)

        const input = readerOf(out)
        expect(multiPaxosCodec.readRecord(input)).toEqual(written)
        input.done()
      }),
    )
  })

  test('rejects a truncated message', () => {
    fc.assert(
      fc.property(message, fc.nat(), (sent, cut) => {
        const out = new Writer()
        multiPaxosCodec.message(sent, out)

        const shorterLength = cut % out.length
        const short = new Reader(out.control.slice(0, shorterLength), readerOf(out).payload)
        expect(() => multiPaxosCodec.readMessage(short)).toThrow(Malformed)
      }),
    )
  })

  test('throws only Malformed for random bytes', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 80 }), (bytes) => {
        for (const read of ['readMessage', 'readRecord'] as const) {
          try {
            multiPaxosCodec[read](new Reader(bytes))
          } catch (error) {
            expect(error).toBeInstanceOf(Malformed)
          }
        }
      }),
    )
  })

  test('sends proposals as bulk messages, and heartbeats as urgent ones', () => {
    const accept = { type: 'accept', ballot: { round: 1, id: 'a' }, decided: 0, stable: 0, round: 1 } as const

    // A heartbeat is an `accept` without proposals.
    expect(multiPaxosCodec.urgency({ ...accept, proposals: [] })).toBe('urgent')
    expect(multiPaxosCodec.urgency({ ...accept, proposals: [{ slot: 1, value: { term: 1 } }] })).toBe('bulk')
  })

  test('names the snapshot that a message needs', () => {
    const snapshotId = { index: 5, term: 2, membership: simpleMembership(['a']) }

    expect(multiPaxosCodec.attachment({ type: 'installSnapshot', snapshot: snapshotId })).toBe(snapshotId)
    expect(multiPaxosCodec.attachment({ type: 'learn', from: 1 })).toBeUndefined()
  })
})
