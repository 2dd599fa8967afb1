import { createPublicKey, generateKeyPairSync, hash, type KeyObject } from 'node:crypto'
import { expect, test } from 'vitest'
import { Ed25519Signatures, hasSmallOrder } from './signatures.ts'

// Node.js releases disagree about Ed25519 keys and signatures that contain a point of small order, so Synod rejects
// those itself. A point's order is the smallest n for which n times the point is the neutral point. An order of at most
// 8 is small.

const a = generateKeyPairSync('ed25519')
const b = generateKeyPairSync('ed25519')
const keys = { a: a.publicKey, b: b.publicKey }
const statement = Uint8Array.of(1, 2, 3)

/** The prime of Ed25519's field. */
const prime = 2n ** 255n - 19n

/** Reverses the byte order. */
function reversed(hexadecimal: string): string {
  return Buffer.from(Buffer.from(hexadecimal, 'hex').toReversed()).toString('hex')
}

/** Encodes a point by its y coordinate: 32 bytes, little-endian, in hexadecimal. */
function encoded(y: bigint): string {
  return reversed(y.toString(16).padStart(64, '0'))
}

const pointOfOrder8 = 'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a'
const yOfOrder8 = BigInt(`0x${reversed(pointOfOrder8)}`)
const otherPointOfOrder8 = encoded(prime - yOfOrder8)
/** Every point of small order, encoded by its y coordinate. */
const smallOrderPoints = [
  encoded(0n), // Order 4.
  encoded(1n), // Order 1: the neutral point.
  encoded(prime - 1n), // Order 2.
  // Coordinates count modulo the prime, so these two are second encodings of 0 and 1.
  encoded(prime),
  encoded(prime + 1n),
  pointOfOrder8,
  otherPointOfOrder8,
]

test.each(smallOrderPoints)('%s is a point of small order, whatever its sign', (point) => {
  const bytes = Buffer.from(point, 'hex')
  expect(hasSmallOrder(bytes)).toBe(true)

  // The highest bit is the sign.
  bytes[31] = (bytes[31] ?? 0) | 0x80
  expect(hasSmallOrder(bytes)).toBe(true)

  // Any other bit makes it a different point.
  bytes[1] = (bytes[1] ?? 0) ^ 1
  expect(hasSmallOrder(bytes)).toBe(false)
})

// In RFC 8032, a signer picks a number r, and the signature has two parts:
//
//   R = r * (the curve's base point)
//   S = r + k * secret, where k is a hash of R, the public key and the statement
//
// This test signs by hand with r = 0. R is then the neutral point, which has small order, and S = k * secret. The
// signature satisfies the standard's equation, and Node.js 22 accepts it, so Synod's own check has to refuse it.
test('a signature whose R has small order is refused, even if the right key made it', () => {
  const numberOf = (bytes: Buffer): bigint => BigInt(`0x${reversed(bytes.toString('hex'))}`)

  // Derive a's secret scalar from its private key (RFC 8032 §5.1.5).
  const { d: privateKey = '', x: publicKey = '' } = a.privateKey.export({ format: 'jwk' })
  const digest = hash('sha512', Buffer.from(privateKey, 'base64url'), 'buffer')
  const lowerHalf = numberOf(digest.subarray(0, 32))
  // The standard clears the lowest three bits and the highest one, and sets bit 254.
  const secret = (lowerHalf & (2n ** 254n - 8n)) | (2n ** 254n)

  const neutral = Buffer.from(encoded(1n), 'hex')
  const hashedForK = Buffer.concat([neutral, Buffer.from(publicKey, 'base64url'), statement])
  const k = numberOf(hash('sha512', hashedForK, 'buffer'))
  // The order of the curve's base point.
  const order = 2n ** 252n + 27_742_317_777_372_353_535_851_937_790_883_648_493n
  // S is a number, but it is encoded in the same way as a point.
  const s = Buffer.from(encoded((k * secret) % order), 'hex')
  const signature = Buffer.concat([neutral, s])

  expect(new Ed25519Signatures(b.privateKey, keys).verify('a', statement, signature)).toBe(false)
})

test('a public key of small order is refused', () => {
  const weak: KeyObject = createPublicKey({
    key: { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(pointOfOrder8, 'hex').toString('base64url') },
    format: 'jwk',
  })
  expect(() => new Ed25519Signatures(a.privateKey, { ...keys, c: weak })).toThrow('the key for "c" has small order')
})
