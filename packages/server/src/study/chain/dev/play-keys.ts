import { createPrivateKey, createPublicKey, hash, type KeyObject } from 'node:crypto'
import type { Signs } from 'synod/internal/core'
import { Ed25519Signatures } from 'synod/internal/runtime'

// The signing keys of the nodes and accounts of `synod chain dev`.

/** The PKCS #8 prefix of an Ed25519 private key. The 32-byte seed follows it. */
const keyPrefix = Buffer.from('302e020100300506032b657004220420', 'hex')

/**
 * For each name, returns an object that signs as that name and verifies the signatures of all. The private keys are
 * derived from the names, so anyone can sign for any account. This is play money, and there is no secret to keep.
 */
export function playKeys(names: readonly string[]): ReadonlyMap<string, Signs> {
  const keys = names.map((name) => [name, playKey(name)] as const)
  const publicKeys = Object.fromEntries(keys.map(([name, key]) => [name, createPublicKey(key)]))
  return new Map(keys.map(([name, key]) => [name, new Ed25519Signatures(key, publicKeys)]))
}

function playKey(name: string): KeyObject {
  const seed = hash('sha256', `synod chain dev ${name}`, 'buffer')
  return createPrivateKey({ key: Buffer.concat([keyPrefix, seed]), format: 'der', type: 'pkcs8' })
}
