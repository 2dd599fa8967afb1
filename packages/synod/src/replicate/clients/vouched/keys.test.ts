import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { connect } from '../connect.ts'
import type { ClientSigning } from './keys.ts'

// A client of a PBFT cluster trusts no single member. Its option `signing` has the client's own private `key`, and the
// `publicKeys` of all members, of which such a cluster has at least four. These tests check that `connect` refuses
// invalid settings. Nothing listens at the addresses.

const encodings = {
  publicKeyEncoding: { type: 'spki', format: 'pem' },
  privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
} as const

const newPair = (): { publicKey: string; privateKey: string } => generateKeyPairSync('ed25519', encodings)
const otherCurve = generateKeyPairSync('ec', { namedCurve: 'P-256', ...encodings })

const key = newPair().privateKey
const three = { a: newPair().publicKey, b: newPair().publicKey, c: newPair().publicKey }
const publicKeys = { ...three, d: newPair().publicKey }
const addresses = ['127.0.0.1:1', '127.0.0.1:2', '127.0.0.1:3', '127.0.0.1:4']

test.each<[string, object, string]>([
  ['no private key', { publicKeys }, 'signing.key is not a valid key'],
  ['a public key as its own', { key: three.a, publicKeys }, 'signing.key is not a valid key'],
  ['a private key of another kind', { key: otherCurve.privateKey, publicKeys }, 'must be an Ed25519 private key'],
  ['no public keys', { key }, 'list the keys of all members'],
  ['three public keys', { key, publicKeys: three }, 'list the keys of all members'],
  ['an invalid public key', { key, publicKeys: { ...three, d: 'text' } }, 'signing.publicKeys.d is not a valid key'],
  ['a public key of another kind', { key, publicKeys: { ...three, d: otherCurve.publicKey } }, 'not an Ed25519'],
  ['one key for two members', { key, publicKeys: { ...three, d: three.a } }, 'the same key as another member'],
  ['a misspelled field', { key, publicKeys, keys: {} }, 'keys'],
])('`signing` with %s is refused', (_, signing, message) => {
  const connecting = (): unknown => connect(addresses, { signing: signing as ClientSigning })

  expect(connecting).toThrow(TypeError)
  expect(connecting).toThrow(message)
})

test('`signing` needs an address for each member', () => {
  const repeated = [...addresses.slice(1), '127.0.0.1:2']

  expect(() => connect(repeated, { signing: { key, publicKeys } })).toThrow('needs all 4 addresses, not 3')
})

test('a client with `signing` refuses an idempotency key before it connects', async () => {
  await using client = connect(addresses, { signing: { key, publicKeys } })
  const commands = client.commands as Record<string, (input: unknown, options: object) => Promise<unknown>>

  await expect(commands['pay']?.(1, { key: 'once' })).rejects.toMatchObject({
    name: 'Rejected',
    message: expect.stringContaining('cannot use `key`'),
  })
})
