import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { encodeAnswer, encodeGreeting, readAnswer, readGreeting, readGreetingHead, type Greeting } from './handshake.ts'

// The side that dials a peer begins with a greeting. Anybody can send these bytes, so the decoder must explain what is
// wrong with them, and throw nothing but `Malformed`.

const littleEndian = true

/** Decodes a greeting in the two steps that a connection takes. Returns undefined if it is incomplete. */
function decodeGreeting(bytes: Uint8Array): Greeting | undefined {
  const head = readGreetingHead(bytes)
  return head === undefined || bytes.length < head.length ? undefined : readGreeting(bytes, head)
}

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
  clusterLength: 16,
  clusterText: 20,
  senderLength: 36,
  channel: valid.length - 10,
  engineLength: valid.length - 5,
}

/** Returns a copy of `valid` with another byte at this offset. */
function withByte(offset: number, value: number): Uint8Array {
  return valid.with(offset, value)
}

/** Returns a copy of `valid` with another 32-bit number at this offset. */
function withUint32(offset: number, value: number): Uint8Array {
  const copy = valid.slice()
  new DataView(copy.buffer).setUint32(offset, value, littleEndian)
  return copy
}

test.each([
  {
    why: 'wrong magic',
    bytes: new TextEncoder().encode('GET / HTTP/1.1\r\n'),
    message: 'begins with "GET / HT" instead of SYNP',
  },
  { why: 'wrong magic, one byte', bytes: Uint8Array.of(0x16), message: 'instead of SYNP' },
  { why: 'an answer in place of a greeting', bytes: encodeAnswer({ version: 1 }), message: 'instead of SYNP' },
  { why: 'version 0', bytes: withUint32(offsets.lowestVersion, 0), message: 'invalid version range 0 to 1' },
  { why: 'a reversed range', bytes: withUint32(offsets.lowestVersion, 5), message: 'invalid version range 5 to 1' },
  {
    why: 'a body too long',
    bytes: withUint32(offsets.bodyLength, 16 * 1024 + 1),
    message: '16385 bytes exceeds the limit of 16384',
  },
  { why: 'a body of 4 GiB', bytes: withUint32(offsets.bodyLength, 0xffff_ffff), message: '4294967295 bytes' },
  {
    why: 'an invalid cluster ID',
    bytes: withByte(offsets.clusterText, 'X'.charCodeAt(0)),
    message: '16 hexadecimal digits',
  },
  { why: 'a text beyond the body', bytes: withUint32(offsets.clusterLength, 5000), message: '5000 bytes expected' },
  { why: 'an empty id', bytes: withUint32(offsets.senderLength, 0), message: "sender's ID has 0 bytes" },
  {
    why: 'an id too long',
    bytes: withUint32(offsets.senderLength, 65),
    message: "sender's ID has 65 bytes, expected 1 to 64",
  },
  { why: 'no engine', bytes: withUint32(offsets.engineLength, 0), message: "engine's ID has 0 bytes" },
  { why: 'an unknown channel', bytes: withByte(offsets.channel, 9), message: 'unknown channel 9' },
])('an invalid greeting is explained: $why', ({ bytes, message }) => {
  expect(() => decodeGreeting(bytes)).toThrow(Malformed)
  expect(() => decodeGreeting(bytes)).toThrow(message)
})

test('any input is a greeting, an incomplete one, or Malformed', () => {
  const withOneByteChanged = fc
    .tuple(fc.nat(valid.length - 1), fc.integer({ min: 0, max: 255 }))
    .map(([offset, value]) => withByte(offset, value))

  fc.assert(
    fc.property(fc.oneof(fc.uint8Array({ maxLength: 100 }), withOneByteChanged), (bytes) => {
      for (const parse of [decodeGreeting, readAnswer]) {
        try {
          parse(bytes)
        } catch (error) {
          expect(error).toBeInstanceOf(Malformed)
        }
      }
    }),
  )
})
