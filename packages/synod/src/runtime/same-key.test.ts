import { createPrivateKey, createPublicKey, generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { isSameKey } from './same-key.ts'

const ed25519 = generateKeyPairSync('ed25519')

test('a key is the same as its copy, but not as another key or a missing one', () => {
  const copy = createPublicKey(ed25519.privateKey)
  const other = generateKeyPairSync('ed25519').publicKey

  expect(isSameKey(copy, ed25519.publicKey)).toBe(true)
  expect(isSameKey(other, ed25519.publicKey)).toBe(false)
  expect(isSameKey(undefined, ed25519.publicKey)).toBe(false)
})

test('a private key can be read after keys of different types were compared', () => {
  const pem = ed25519.privateKey.export({ type: 'pkcs8', format: 'pem' })
  const ecdsa = generateKeyPairSync('ec', { namedCurve: 'P-256' })

  const isSame = isSameKey(ecdsa.publicKey, ed25519.publicKey)

  expect(isSame).toBe(false)
  expect(() => createPrivateKey(pem)).not.toThrow()
})
