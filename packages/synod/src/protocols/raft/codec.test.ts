import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { anyMessage, anyRecord } from '../../../test/fixtures/raft/arbitrary-messages.ts'
import {
  Malformed,
  Reader,
  readMembership,
  simpleMembership,
  writeMembership,
  Writer,
  type Membership,
} from '../../core/index.ts'
import { raftCodec } from './codec.ts'

// Raft's codec reads back what it wrote, and rejects anything else as `Malformed`. fast-check generates the messages
// and records. `input.done()` throws unless the whole input was read.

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
  return { control: out.written.slice(), payload }
}

describe('decoding returns what was encoded', () => {
  test('messages', () => {
    fc.assert(
      fc.property(anyMessage, (sent) => {
        const { control, payload } = bytesOf((out) => raftCodec.message(sent, out))
        const input = new Reader(control, payload)

        expect(raftCodec.readMessage(input)).toEqual(sent)
        input.done()
      }),
    )
  })

  test('records', () => {
    fc.assert(
      fc.property(anyRecord, (written) => {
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
    return out.written.slice()
  }
  const bytes = encodeMembership(simpleMembership(['a', 'b', 'c'], { a: 'here' }))

  test('is returned as the same object, and the input continues after it', () => {
    const nextByte = 7
    const input = new Reader(Uint8Array.of(...bytes, ...bytes, nextByte))

    const first = readMembership(input)
    const second = readMembership(input)

    expect(second).toBe(first)
    expect(input.u8()).toBe(nextByte)
  })

  test('is not confused with one that has the same prefix', () => {
    readMembership(new Reader(bytes))
    const similar = encodeMembership(simpleMembership(['a', 'b', 'c'], { a: 'hers' }))

    expect(readMembership(new Reader(similar))).toMatchObject({ contacts: { a: 'hers' } })
  })

  test('is not confused with a truncated one', () => {
    readMembership(new Reader(bytes))
    const truncated = bytes.subarray(0, -1)

    expect(() => readMembership(new Reader(truncated))).toThrow(Malformed)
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
      { numRuns: 500 },
    )
  })

  test('every truncated message and record', () => {
    fc.assert(
      fc.property(anyMessage, anyRecord, fc.nat(), (sent, written, cut) => {
        const truncated = (bytes: Uint8Array): Reader => new Reader(bytes.subarray(0, cut % bytes.length))

        const messageBytes = bytesOf((out) => raftCodec.message(sent, out)).control
        expect(() => raftCodec.readMessage(truncated(messageBytes))).toThrow(Malformed)

        const recordBytes = bytesOf((out) => raftCodec.record(written, out)).control
        expect(() => raftCodec.readRecord(truncated(recordBytes))).toThrow(Malformed)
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

// The codec also tells the transport how to send a message. A `bulk` message may be large, so `urgent` ones can overtake
// it. An attachment is a snapshot that is transferred along with the message.
test('only appends with entries are bulk messages, and only snapshot offers have an attachment', () => {
  fc.assert(
    fc.property(anyMessage, (sent) => {
      const hasEntries = sent.type === 'appendEntries' && sent.entries.length > 0
      expect(raftCodec.urgency(sent)).toBe(hasEntries ? 'bulk' : 'urgent')
      expect(raftCodec.attachment(sent)).toEqual(sent.type === 'installSnapshot' ? sent.snapshot : undefined)
    }),
  )
})
