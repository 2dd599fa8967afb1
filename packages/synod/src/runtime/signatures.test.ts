import { createPublicKey, generateKeyPairSync, hash, type KeyObject } from 'node:crypto'
import { expect, test } from 'vitest'
import { Ed25519Signatures, hasSmallOrder } from './signatures.ts'

// Goal: a signature is valid only for its signer and statement, and every Node.js release gives the same verdict.
// Method: two real keys, and the points on which releases disagree, which are rejected before Node.js sees them.

const a = generateKeyPairSync('ed25519')
const b = generateKeyPairSync('ed25519')
const keys = { a: a.publicKey, b: b.publicKey }
const statement = Uint8Array.of(1, 2, 3)

test('a signature is valid only for its signer and its statement', () => {
  const ofA = new Ed25519Signatures(a.privateKey, keys)
  const ofB = new Ed25519Signatures(b.privateKey, keys)

  const signature = ofA.sign(statement)

  expect(signature).toEqual(ofA.sign(statement))
  expect(ofB.verify('a', statement, signature)).toBe(true)
  expect(ofB.verify('b', statement, signature)).toBe(false)
  expect(ofB.verify('a', Uint8Array.of(1, 2, 4), signature)).toBe(false)
  expect(ofB.verify('c', statement, signature)).toBe(false)

  for (const other of [new Uint8Array(), new Uint8Array(64), new Uint8Array(65), signature.toReversed()])
    expect(ofB.verify('a', statement, other)).toBe(false)
})

test('a cached signature is valid only for its signer and its statement', () => {
  const ofA = new Ed25519Signatures(a.privateKey, keys)
  const ofB = new Ed25519Signatures(b.privateKey, keys)
  const signature = ofA.sign(statement)

  // The signer has cached the signature by making it, and b has by its second round.
  for (const node of [ofA, ofB, ofB]) {
    expect(node.verify('a', statement, signature)).toBe(true)
    expect(node.verify('b', statement, signature)).toBe(false)
    expect(node.verify('a', Uint8Array.of(1, 2, 4), signature)).toBe(false)
    expect(node.verify('a', statement, ofA.sign(Uint8Array.of(1)))).toBe(false)
  }
})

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

// A point's _order_ is the smallest n for which n times the point is the neutral point. An order of at most 8 is
// _small_. The list below has every such point, encoded by its y coordinate.
const pointOfOrder8 = 'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a'
const otherPointOfOrder8 = encoded(prime - BigInt(`0x${reversed(pointOfOrder8)}`))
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
  const { d = '', x = '' } = a.privateKey.export({ format: 'jwk' })
  const half = numberOf(hash('sha512', Buffer.from(d, 'base64url'), 'buffer').subarray(0, 32))
  // The standard clears the lowest three bits and the highest one, and sets bit 254.
  const secret = (half & (2n ** 254n - 8n)) | (2n ** 254n)

  const neutral = Buffer.from(encoded(1n), 'hex')
  const k = numberOf(hash('sha512', Buffer.concat([neutral, Buffer.from(x, 'base64url'), statement]), 'buffer'))
  // The order of the curve's base point.
  const order = 2n ** 252n + 27_742_317_777_372_353_535_851_937_790_883_648_493n
  const signature = Buffer.concat([neutral, Buffer.from(encoded((k * secret) % order), 'hex')])

  expect(new Ed25519Signatures(b.privateKey, keys).verify('a', statement, signature)).toBe(false)
})

test('weak keys and keys of other types are refused', () => {
  const weak: KeyObject = createPublicKey({
    key: { kty: 'OKP', crv: 'Ed25519', x: Buffer.from(pointOfOrder8, 'hex').toString('base64url') },
    format: 'jwk',
  })
  expect(() => new Ed25519Signatures(a.privateKey, { ...keys, c: weak })).toThrow('the key for "c" has small order')

  const other = generateKeyPairSync('x25519')
  expect(() => new Ed25519Signatures(other.privateKey, keys)).toThrow('must be an Ed25519 private key')
  expect(() => new Ed25519Signatures(a.privateKey, { c: other.publicKey })).toThrow('"c" is not an Ed25519 public key')
})
