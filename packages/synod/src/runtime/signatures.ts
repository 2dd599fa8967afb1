import { createPublicKey, hash, sign, verify, type KeyObject } from 'node:crypto'
import type { Digest, NodeId, Signature, Signs } from '../core/index.ts'
import { Recent } from './recent.ts'
import { isSameKey } from './same-key.ts'

/** Computes a SHA-256 digest with the crypto module of Node.js. */
export function nativeDigest(bytes: Uint8Array): Digest {
  return hash('sha256', bytes, 'hex')
}

/** An Ed25519 signature consists of an encoded curve point (32 bytes) and a scalar (32 bytes). */
const pointLength = 32
const signatureLength = 64

/**
 * Verifies Ed25519 signatures with the crypto module of Node.js.
 *
 * Node.js releases disagree on a few signatures that a faulty node can craft, which would make two honest nodes
 * diverge. All of those signatures use a curve point of small order, which no honest signer produces. This class
 * rejects such points first, so every release gives the same result.
 */
export class Ed25519Verifier implements Pick<Signs, 'verify'> {
  private readonly publicKeys: ReadonlyMap<NodeId, KeyObject>

  /**
   * Throws a `TypeError` if a key is not an Ed25519 public key, or is so weak that anyone could forge its signatures.
   */
  constructor(publicKeys: Readonly<Record<NodeId, KeyObject>>) {
    this.publicKeys = new Map(Object.entries(publicKeys))
    for (const [id, key] of this.publicKeys) {
      if (key.type !== 'public' || key.asymmetricKeyType !== 'ed25519')
        throw new TypeError(`the key for "${id}" is not an Ed25519 public key`)

      // In a JWK, `x` is the public key's encoded point.
      const { x = '' } = key.export({ format: 'jwk' })
      if (hasSmallOrder(Buffer.from(x, 'base64url')))
        throw new TypeError(
          `the key for "${id}" has small order, so anyone can forge its signatures: generate a new key`,
        )
    }
  }

  verify(signer: NodeId, statement: Uint8Array, signature: Signature): boolean {
    const key = this.publicKeys.get(signer)
    if (key === undefined || signature.length !== signatureLength) return false
    if (hasSmallOrder(signature.subarray(0, pointLength))) return false
    // The algorithm is null, because Ed25519 has its own hash function.
    return verify(null, statement, key, signature)
  }
}

/**
 * How many signatures each cache keeps. Caching pays because PBFT forwards signed votes as proof, so a node sees the
 * same signature many times. A single change of leader can repeat thousands of them.
 */
const cacheSize = 8192

/** Implements `Signs` with Ed25519, for use in production. Recent results are cached. */
export class Ed25519Signatures extends Ed25519Verifier implements Signs {
  private readonly privateKey: KeyObject
  /** The node whose public key matches `privateKey`, if any. Its own signatures enter the cache as verified. */
  private readonly self: NodeId | undefined
  /** Maps each signature that is known to be valid to the text "SIGNER STATEMENT" for which it is valid. */
  private readonly verified = new Recent<string, string>(cacheSize)
  /** Maps each statement that this node has signed to its signature. */
  private readonly signed = new Recent<string, Signature>(cacheSize)

  /**
   * `publicKeys` must have the key of every node, including this one. Throws a `TypeError` if a key is not an Ed25519
   * key, or is so weak that anyone could forge its signatures.
   */
  constructor(privateKey: KeyObject, publicKeys: Readonly<Record<NodeId, KeyObject>>) {
    if (privateKey.type !== 'private' || privateKey.asymmetricKeyType !== 'ed25519')
      throw new TypeError(
        'the signing key must be an Ed25519 private key: create one with generateKeyPairSync("ed25519")',
      )
    super(publicKeys)

    this.privateKey = privateKey
    const ownPublicKey = createPublicKey(privateKey)
    this.self = Object.keys(publicKeys).find((id) => isSameKey(publicKeys[id], ownPublicKey))
  }

  /** Signs a statement. The same statement always gives the same signature (RFC 8032). */
  sign(statement: Uint8Array): Signature {
    const statementKey = cacheKeyOf(statement)
    const known = this.signed.get(statementKey)
    if (known !== undefined) return known

    const signature = sign(null, statement, this.privateKey)
    this.signed.set(statementKey, signature)
    if (this.self !== undefined) this.verified.set(cacheKeyOf(signature), `${this.self} ${statementKey}`)
    return signature
  }

  override verify(signer: NodeId, statement: Uint8Array, signature: Signature): boolean {
    const signerAndStatement = `${signer} ${cacheKeyOf(statement)}`
    const signatureKey = cacheKeyOf(signature)
    if (this.verified.get(signatureKey) === signerAndStatement) return true

    const isValid = super.verify(signer, statement, signature)
    if (isValid) this.verified.set(signatureKey, signerAndStatement)
    return isValid
  }
}

/** Converts bytes to a string with one character per byte, because a map compares arrays only by identity. */
function cacheKeyOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1')
}

/**
 * All encodings of the curve points of small order (1, 2, 4 or 8), in hexadecimal. A point is encoded as its y
 * coordinate, little-endian, with the sign of x in the highest bit. That bit is cleared here. The last two entries are
 * second spellings of the first two: the same y plus the field's prime, 2^255 - 19.
 */
const smallOrderPoints: ReadonlySet<string> = new Set([
  '0000000000000000000000000000000000000000000000000000000000000000',
  '0100000000000000000000000000000000000000000000000000000000000000',
  '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05',
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
  'ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f',
  'edffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f',
  'eeffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f',
])

/** Whether 32 bytes are an encoded point of small order. */
export function hasSmallOrder(point: Uint8Array): boolean {
  // Most points can be ruled out without a copy, because every entry of `smallOrderPoints` has one of these in byte 30.
  const byte = point[30]
  if (byte !== 0x00 && byte !== 0xff && byte !== 0xfc && byte !== 0x03) return false

  // Clear the sign, which is the highest bit.
  const unsigned = Buffer.from(point)
  unsigned[31] = (unsigned[31] ?? 0) & 0x7f
  return smallOrderPoints.has(unsigned.toString('hex'))
}
