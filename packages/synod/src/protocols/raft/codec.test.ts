import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import {
  Malformed,
  Reader,
  readMembership,
  simpleMembership,
  Writer,
  writeMembership,
  type Membership,
} from '../../core/index.ts'
import { raftCodec } from './codec.ts'
import type { Durable, Message } from './messages.ts'

// Goal: Raft's codec reads back what it wrote, and rejects anything else as `Malformed`. Method: fast-check generates
// messages and records from the arbitraries below.

const number = fc.oneof(fc.nat(), fc.maxSafeNat())
const node = fc.string({ maxLength: 12 })
const flag = fc.boolean()
/**
 * Gives a few members random roles, and builds a valid membership from them. During a joint membership, `outgoing` is a
 * voter only in the old set, `both` is one in both sets, and `staged` is an old voter that will become a learner.
 * `joining` is a learner that will become a voter.
 */
const membership = fc
  .record({
    roles: fc.dictionary(
      fc.stringMatching(/^[a-z]{1,5}$/),
      fc.constantFrom('voter', 'outgoing', 'both', 'learner', 'joining', 'staged'),
      { maxKeys: 6, noNullPrototype: true },
    ),
    contact: fc.string({ maxLength: 20 }),
    auto: flag,
  })
  .map(({ roles, contact, auto }) => {
    const withRoles = (...wanted: string[]): string[] =>
      Object.keys(roles)
        .filter((id) => wanted.includes(roles[id] ?? ''))
        .toSorted()
    const outgoing = withRoles('outgoing', 'both', 'staged')
    return {
      voters: withRoles('voter', 'both'),
      outgoing,
      learners: withRoles('learner', 'joining'),
      learnersNext: withRoles('staged'),
      autoLeave: auto && outgoing.length > 0,
      joining: withRoles('joining'),
      contacts: Object.fromEntries(withRoles('voter', 'joining', 'outgoing').map((id) => [id, contact])),
    }
  })
const command = fc.record({
  origin: node,
  sequence: number,
  checksum: fc.nat(),
  bytes: fc.uint8Array({ maxLength: 40 }),
})
const entry = fc.oneof(
  fc.record({ term: number }),
  fc.record({ term: number, command }),
  fc.record({ term: number, membership }),
)
const entries = fc.array(entry, { maxLength: 5 })
const snapshot = fc.record({ index: number, term: number, membership })
const optional = <T>(of: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> => fc.option(of, { nil: undefined })
const type = <const T extends string>(name: T): fc.Arbitrary<T> => fc.constant(name)

const rejection = fc.record({ prevLogIndex: number, conflictTerm: optional(number), conflictIndex: number })

const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({
    type: type('requestVote'),
    term: number,
    lastLogIndex: number,
    lastLogTerm: number,
    preVote: flag,
    transfer: flag,
  }),
  fc.record({ type: type('vote'), term: number, granted: flag, preVote: flag }),
  fc.record({
    type: type('appendEntries'),
    term: number,
    prevLogIndex: number,
    prevLogTerm: number,
    entries,
    leaderCommit: number,
    round: number,
  }),
  fc.record({
    type: type('appended'),
    term: number,
    matchIndex: number,
    rejection: optional(rejection),
    round: number,
  }),
  fc.record({ type: type('timeoutNow'), term: number }),
  fc.record({ type: type('installSnapshot'), term: number, snapshot, round: number }),
  fc.record({ type: type('askTerm') }),
  fc.record({
    type: type('tellTerm'),
    term: number,
    lastIndex: number,
    memberships: fc.array(fc.record({ index: number, members: fc.array(node, { maxLength: 3 }) })),
  }),
)

// The records that Raft stores on disk, and their parts.
const hardState = { currentTerm: number, votedFor: optional(node) }
const position = fc.record({ index: number, term: number })
const repair = fc.record({
  through: number,
  bounded: flag,
  hardState: flag,
  term: optional(number),
  noted: flag,
  awaiting: fc.array(node, { maxLength: 3 }),
  told: fc.array(node, { maxLength: 3 }),
  committed: number,
  known: fc.array(fc.record({ index: number, members: fc.array(node, { maxLength: 3 }) }), { maxLength: 3 }),
})
const placed = fc.array(fc.record({ index: number, membership }), { minLength: 1, maxLength: 3 })
const intactRecord: fc.Arbitrary<Durable> = fc.oneof(
  fc.record({ type: type('hardState'), ...hardState }),
  fc.record({ type: type('entries'), ...hardState, prevIndex: number, prevTerm: number, entries }),
  fc.record({ type: type('snapshot'), ...hardState, snapshot, through: position }),
  fc.record({
    type: type('checkpoint'),
    ...hardState,
    last: position,
    snapshot: optional(snapshot),
    memberships: placed,
    repair: optional(repair),
  }),
  fc.record({ type: type('repairing'), ...hardState, repair }),
  fc.record({ type: type('hardState'), ...hardState, committed: position }),
  fc.record({ type: type('repaired'), ...hardState, last: position, snapshot: optional(snapshot) }),
)

const writtenDuringRepair = (written: Durable): Durable => ({ ...written, repairing: true })
const record = fc.oneof(intactRecord, intactRecord.map(writtenDuringRepair))

/** The encoder has two outputs: `payload` has the bytes of commands, and `control` everything else. */
function bytesOf(write: (out: Writer) => void): { control: Uint8Array; payload: Uint8Array } {
  const out = new Writer()
  write(out)

  const payload = new Uint8Array(out.payloadLength)
  let at = 0
  for (const part of out.payload) {
    payload.set(part, at)
    at += part.length
  }
  return { control: out.control.slice(0, out.length), payload }
}

describe('decoding returns what was encoded', () => {
  test('messages', () => {
    fc.assert(
      fc.property(message, (sent) => {
        const { control, payload } = bytesOf((out) => raftCodec.message(sent, out))
        const input = new Reader(control, payload)

        expect(raftCodec.readMessage(input)).toEqual(sent)
        input.done()
      }),
    )
  })

  test('records', () => {
    fc.assert(
      fc.property(record, (written) => {
        const { control, payload } = bytesOf((out) => raftCodec.record(written, out))
        const input = new Reader(control, payload)

        expect(raftCodec.readRecord(input)).toEqual(written)
        input.done()
      }),
    )
  })
})

// `readMembership` caches its recent results, and recognizes their bytes without decoding them.
describe('a membership that was read before', () => {
  const encodeMembership = (membership: Membership): Uint8Array => {
    const out = new Writer()
    writeMembership(membership, out)
    return out.control.slice(0, out.length)
  }
  const bytes = encodeMembership(simpleMembership(['a', 'b', 'c'], { a: 'here' }))

  test('is returned as the same object, and the input continues after it', () => {
    const input = new Reader(Uint8Array.of(...bytes, ...bytes, 7))

    const first = readMembership(input)
    expect(readMembership(input)).toBe(first)
    expect(input.u8()).toBe(7)
  })

  test('is not confused with one that has the same prefix, or with a truncated one', () => {
    readMembership(new Reader(bytes))

    expect(
      readMembership(new Reader(encodeMembership(simpleMembership(['a', 'b', 'c'], { a: 'hers' })))),
    ).toMatchObject({
      contacts: { a: 'hers' },
    })
    expect(() => readMembership(new Reader(bytes.subarray(0, -1)))).toThrow(Malformed)
  })
})

describe('invalid bytes throw Malformed, and no other error', () => {
  test.each(['readMessage', 'readRecord'] as const)('%s: random bytes', (read) => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 80 }), fc.nat(9), (bytes, tag) => {
        // The first byte selects the type. Keep it small, so that most inputs get past it.
        const control = Uint8Array.of(tag, ...bytes)
        try {
          raftCodec[read](new Reader(control))
        } catch (error) {
          expect(error).toBeInstanceOf(Malformed)
        }
      }),
      { numRuns: 2000 },
    )
  })

  test('every truncated message and record', () => {
    fc.assert(
      fc.property(message, record, fc.nat(), (sent, written, cut) => {
        const messageBytes = bytesOf((out) => raftCodec.message(sent, out)).control
        expect(() => raftCodec.readMessage(new Reader(messageBytes.subarray(0, cut % messageBytes.length)))).toThrow(
          Malformed,
        )

        const recordBytes = bytesOf((out) => raftCodec.record(written, out)).control
        expect(() => raftCodec.readRecord(new Reader(recordBytes.subarray(0, cut % recordBytes.length)))).toThrow(
          Malformed,
        )
      }),
    )
  })

  const abc = simpleMembership(['a', 'b', 'c'])
  test.each<[string, Membership]>([
    ['sorted and distinct', { ...abc, voters: ['b', 'a'] }],
    ['sorted and distinct', { ...abc, voters: ['a', 'a'] }],
    ['b is a learner and a voter', { ...abc, learners: ['b'] }],
    ['x is to become a learner, and is not', { ...abc, outgoing: ['a'], learnersNext: ['x'] }],
    ['x is to become a voter, and is no learner', { ...abc, joining: ['x'] }],
    ['autoLeave is set outside joint consensus', { ...abc, autoLeave: true }],
    ['x has contact information, but is not a member', { ...abc, contacts: { x: 'nowhere' } }],
  ])('an invalid membership: %s', (reason, impossible) => {
    const offered = { index: 1, term: 1, membership: impossible }
    const { control } = bytesOf((out) =>
      raftCodec.message({ type: 'installSnapshot', term: 1, round: 1, snapshot: offered }, out),
    )

    expect(() => raftCodec.readMessage(new Reader(control))).toThrow(reason)
  })
})

test('only appends with entries are bulk messages, and only snapshot offers have an attachment', () => {
  fc.assert(
    fc.property(message, (sent) => {
      const hasEntries = sent.type === 'appendEntries' && sent.entries.length > 0
      expect(raftCodec.urgency(sent)).toBe(hasEntries ? 'bulk' : 'urgent')
      expect(raftCodec.attachment(sent)).toEqual(sent.type === 'installSnapshot' ? sent.snapshot : undefined)
    }),
  )
})
