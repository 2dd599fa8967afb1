import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { Ed25519Signatures } from './signatures.ts'

// A signature is valid only for its signer and its statement, even once it is in the cache of verified signatures.

const a = generateKeyPairSync('ed25519')
const b = generateKeyPairSync('ed25519')
const keys = { a: a.publicKey, b: b.publicKey }
const statement = Uint8Array.of(1, 2, 3)

test('a signature is valid only for its signer and its statement', () => {
  const ofA = new Ed25519Signatures(a.privateKey, keys)
  const ofB = new Ed25519Signatures(b.privateKey, keys)

  const signature = ofA.sign(statement)

  // Ed25519 is deterministic.
  expect(signature).toEqual(ofA.sign(statement))
  expect(ofB.verify('a', statement, signature)).toBe(true)
  expect(ofB.verify('b', statement, signature)).toBe(false)
  expect(ofB.verify('a', Uint8Array.of(1, 2, 4), signature)).toBe(false)
  expect(ofB.verify('c', statement, signature)).toBe(false)

  // A real signature has 64 bytes.
  const forgeries = [new Uint8Array(), new Uint8Array(64), new Uint8Array(65), signature.toReversed()]
  for (const forgery of forgeries) expect(ofB.verify('a', statement, forgery)).toBe(false)
})

test('a cached signature is valid only for its signer and its statement', () => {
  const ofA = new Ed25519Signatures(a.privateKey, keys)
  const ofB = new Ed25519Signatures(b.privateKey, keys)
  const signature = ofA.sign(statement)

  // a cached the signature when it made it. b caches it when it first verifies it, so b runs the checks twice.
  for (const node of [ofA, ofB, ofB]) {
    expect(node.verify('a', statement, signature)).toBe(true)
    expect(node.verify('b', statement, signature)).toBe(false)
    expect(node.verify('a', Uint8Array.of(1, 2, 4), signature)).toBe(false)
    expect(node.verify('a', statement, ofA.sign(Uint8Array.of(1)))).toBe(false)
  }
})

test('keys of other types are refused', () => {
  const other = generateKeyPairSync('x25519')
  expect(() => new Ed25519Signatures(other.privateKey, keys)).toThrow('must be an Ed25519 private key')
  expect(() => new Ed25519Signatures(a.privateKey, { c: other.publicKey })).toThrow('"c" is not an Ed25519 public key')
})
