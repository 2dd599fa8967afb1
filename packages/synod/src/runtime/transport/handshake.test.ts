import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type Channel, Malformed, type Refusal } from '../../core/index.ts'
import {
  commonVersion,
  encodeAnswer,
  encodeGreeting,
  type Greeting,
  handshakeMax,
  readAnswer,
  readGreeting,
  readGreetingHead,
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
  process: fc.option(id, { nil: undefined }),
})

function decode(bytes: Uint8Array): Greeting | undefined {
  const head = readGreetingHead(bytes)
  return head === undefined || bytes.length < head.length ? undefined : readGreeting(bytes, head)
}

test('a greeting survives a round trip, and is not read until it is complete', () => {
  fc.assert(
    fc.property(greeting, (original) => {
      const bytes = encodeGreeting(original)

      expect(bytes.length).toBeLessThanOrEqual(handshakeMax)
      expect(decode(bytes)).toEqual(original)
      for (let cut = 0; cut < bytes.length; cut++) expect(decode(bytes.subarray(0, cut))).toBeUndefined()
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
    },
    channel: 'bulk',
    process: 'p',
  } as const
  const bytes = encodeGreeting(original)

  // Append three bytes, and add them to the body's length at offset 12. The body starts at offset 16.
  const longer = new Uint8Array(bytes.length + 3)
  longer.set(bytes)
  new DataView(longer.buffer).setUint32(12, bytes.length - 16 + 3, littleEndian)

  expect(decode(longer)).toEqual(original)
})

const valid = encodeGreeting({
  versions: { lowest: 1, highest: 1 },
  hello: { cluster: '0123456789abcdef', from: 'a', to: 'b', diskId: 'disk', protocol: 'x', contact: '' },
  channel: 'urgent',
})

/**
 * Offsets in `valid`. Each text starts with a length of four bytes. The greeting ends with the channel (1 byte), the
 * empty contact (4) and the `protocol` "x" (5), which error messages call the engine.
 */
const offsets = {
  lowestVersion: 4,
  bodyLength: 12,
  cluster: 16,
  clusterText: 20,
  sender: 36,
  channel: valid.length - 10,
  engine: valid.length - 5,
}

/** Returns a copy of `valid` with this change. */
const broken = (change: (view: DataView) => void): Uint8Array => {
  const copy = valid.slice()
  change(new DataView(copy.buffer))
  return copy
}

test.each([
  ['wrong magic', new TextEncoder().encode('GET / HTTP/1.1\r\n'), /begins with "GET \/ HT" instead of SYNP/u],
  ['wrong magic, one byte', Uint8Array.of(0x16), /instead of SYNP/u],
  ['an answer in place of a greeting', encodeAnswer({ version: 1 }), /instead of SYNP/u],
  [
    'version 0',
    broken((view) => view.setUint32(offsets.lowestVersion, 0, littleEndian)),
    /invalid version range 0 to 1/u,
  ],
  [
    'a reversed range',
    broken((view) => view.setUint32(offsets.lowestVersion, 5, littleEndian)),
    /invalid version range 5 to 1/u,
  ],
  [
    'a body too long',
    broken((view) => view.setUint32(offsets.bodyLength, 16 * 1024 + 1, littleEndian)),
    /16385 bytes exceeds the limit of 16384/u,
  ],
  [
    'a body of 4 GiB',
    broken((view) => view.setUint32(offsets.bodyLength, 0xffff_ffff, littleEndian)),
    /4294967295 bytes/u,
  ],
  [
    'an invalid cluster ID',
    broken((view) => view.setUint8(offsets.clusterText, 'X'.charCodeAt(0))),
    /16 hexadecimal digits/u,
  ],
  [
    'a text beyond the body',
    broken((view) => view.setUint32(offsets.cluster, 5000, littleEndian)),
    /5000 bytes expected/u,
  ],
  ['an empty id', broken((view) => view.setUint32(offsets.sender, 0, littleEndian)), /sender's ID has 0 bytes/u],
  [
    'an id too long',
    broken((view) => view.setUint32(offsets.sender, 65, littleEndian)),
    /sender's ID has 65 bytes, expected 1 to 64/u,
  ],
  ['no engine', broken((view) => view.setUint32(offsets.engine, 0, littleEndian)), /engine's ID has 0 bytes/u],
  ['an unknown channel', broken((view) => view.setUint8(offsets.channel, 9)), /unknown channel 9/u],
])('an invalid greeting is explained: %s', (_, bytes, message) => {
  expect(() => decode(bytes)).toThrow(Malformed)
  expect(() => decode(bytes)).toThrow(message)
})

test('any input is a greeting, an incomplete one, or Malformed', () => {
  const withOneByteChanged = fc.tuple(fc.nat(valid.length - 1), fc.integer({ min: 0, max: 255 })).map(([at, value]) => {
    const copy = valid.slice()
    copy[at] = value
    return copy
  })

  fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 100 }), withOneByteChanged), (bytes) => {
      for (const parse of [decode, readAnswer]) {
        try {
          parse(bytes)
        } catch (error) {
          expect(error).toBeInstanceOf(Malformed)
        }
      }
    }),
  )
})
