import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Channel, Refusal } from '../../core/index.ts'
import {
  commonVersion,
  encodeAnswer,
  encodeGreeting,
  handshakeMax,
  readAnswer,
  readGreeting,
  readGreetingHead,
  type Greeting,
} from './handshake.ts'

// The side that dials a peer sends a greeting, and the other side an answer. These tests encode and decode both. The
// decoders return undefined while more bytes are needed.

const littleEndian = true

const id = fc.string({ minLength: 1, maxLength: 16, unit: 'grapheme-ascii' })
const greeting: fc.Arbitrary<Greeting> = fc.record({
  versions: fc.record({ lowest: fc.integer({ min: 1, max: 9 }), highest: fc.integer({ min: 9, max: 99 }) }),
  hello: fc.record({
    cluster: fc.stringMatching(/^[0-9a-f]{16}$/u),
    from: id,
    to: id,
    diskId: id,
    protocol: id,
    contact: fc.string({ maxLength: 4096 }).map((text) => text.toWellFormed()),
  }),
  channel: fc.constantFrom<Channel>('urgent', 'bulk', 'snapshot'),
  process: fc.option(fc.stringMatching(/^[0-9a-f]{16}$/u), { nil: undefined }),
})

/** Decodes a greeting in the two steps that a connection takes. Returns undefined if it is incomplete. */
function decodeGreeting(bytes: Uint8Array): Greeting | undefined {
  const head = readGreetingHead(bytes)
  return head === undefined || bytes.length < head.length ? undefined : readGreeting(bytes, head)
}

test('a greeting survives a round trip, and is not read until it is complete', () => {
  fc.assert(
    fc.property(greeting, (original) => {
      const bytes = encodeGreeting(original)

      expect(bytes.length).toBeLessThanOrEqual(handshakeMax)
      expect(decodeGreeting(bytes)).toEqual(original)
      for (let cut = 0; cut < bytes.length; cut++) expect(decodeGreeting(bytes.subarray(0, cut))).toBeUndefined()
    }),
  )
})

test('an answer survives a round trip, and is not read until it is complete', () => {
  const answers = [
    { version: 1 },
    { refusal: { code: 'lost-disk', message: 'member b has lost its disk' } satisfies Refusal },
  ] as const

  for (const answer of answers) {
    const bytes = encodeAnswer(answer)
    expect(readAnswer(bytes)).toEqual({ answer, length: bytes.length })
    for (let cut = 0; cut < bytes.length; cut++) expect(readAnswer(bytes.subarray(0, cut))).toBeUndefined()
  }
})

test('a refusal of any length fits', () => {
  fc.assert(
    fc.property(fc.array(fc.nat(0xffff), { maxLength: 20 }), fc.nat(300), (units, times) => {
      // Arbitrary UTF-16 code units, which include halves of surrogate pairs.
      const message = String.fromCharCode(...units).repeat(times)

      const bytes = encodeAnswer({ refusal: { code: 'busy', message } })
      expect(bytes.length).toBeLessThanOrEqual(handshakeMax)
      expect(readAnswer(bytes)?.answer).toMatchObject({ refusal: { code: 'busy' } })
    }),
  )
})

test('an unknown refusal code is treated as busy', () => {
  const bytes = encodeAnswer({ refusal: { code: 'moon-phase' as Refusal['code'], message: 'wait' } })
  expect(readAnswer(bytes)?.answer).toEqual({ refusal: { code: 'busy', message: 'wait (moon-phase)' } })
})

test('the highest version that both know is chosen', () => {
  expect(commonVersion({ lowest: 1, highest: 3 }, { lowest: 2, highest: 7 })).toBe(3)
  expect(commonVersion({ lowest: 4, highest: 5 }, { lowest: 4, highest: 4 })).toBe(4)
  expect(commonVersion({ lowest: 1, highest: 1 }, { lowest: 2, highest: 2 })).toBeUndefined()
})

test('unknown trailing fields are ignored', () => {
  const original = {
    versions: { lowest: 1, highest: 2 },
    hello: {
      cluster: '0'.repeat(16),
      from: 'a',
      to: 'b',
      diskId: 'd',
      protocol: 'raft',
      contact: '{"v":1}',
      lastSeen: { diskId: 'e', epoch: 1, run: 2, position: 3 },
      peerUrls: ['http://a:1'],
      logSummary: { spans: [{ first: 1, term: 2, hasBatches: true, checksum: 3 }], decided: 4, lastIndex: 5 },
    },
    channel: 'bulk',
    process: 'p',
  } as const
  const bytes = encodeGreeting(original)

  // Append three bytes, and include them in the body's length.
  const bodyLengthOffset = 12
  const bodyOffset = 16
  const longer = new Uint8Array(bytes.length + 3)
  longer.set(bytes)
  new DataView(longer.buffer).setUint32(bodyLengthOffset, longer.length - bodyOffset, littleEndian)

  expect(decodeGreeting(longer)).toEqual(original)
})
