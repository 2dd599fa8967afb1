import { createHmac, createSecretKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { expect, test } from 'vitest'
import { Jwt } from './jwt.ts'

// Goal: only tokens signed with this cluster's key are accepted. Method: tokens of each method, and forged ones.
// `make(user, authRevision, now)` and `read(token, now)` take the time in milliseconds. In a token, `exp` (its expiry)
// and `nbf` (not before) are in seconds. `read` returns undefined for a token that it refuses.

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const secret = createSecretKey(Buffer.from('secret'))

const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')

function keyPairFor(method: string): { publicKey: KeyObject; privateKey: KeyObject } {
  if (method.startsWith('HS')) return { publicKey: secret, privateKey: secret }
  if (method.startsWith('ES')) return generateKeyPairSync('ec', { namedCurve: 'P-256' })
  return method === 'EdDSA' ? generateKeyPairSync('ed25519') : rsa
}

/** Issues and verifies tokens that are valid for 5 seconds. */
function jwt(method: string): Jwt {
  const pair = keyPairFor(method)
  return new Jwt({ method, verifyKey: pair.publicKey, signKey: pair.privateKey, ttlMs: 5000 })
}

test.each([
  ['RS256', 'PS256'],
  ['PS384', 'RS256'],
  ['ES256', 'RS256'],
  ['HS512', 'HS256'],
  ['EdDSA', 'RS256'],
])('%s: a token is accepted until it expires, and not by a member that uses %s', (method, otherMethod) => {
  const tokens = jwt(method)
  const token = tokens.make('alice', 7, 1_000_000) ?? ''

  expect(tokens.read(token, 1_000_000)).toEqual({ username: 'alice', revision: 7, exp: 1005 })
  expect(tokens.read(token, 1_005_000)).toBeUndefined()
  expect(jwt(otherMethod).read(token, 0)).toBeUndefined()
})

test('a token cannot choose its algorithm or be modified', () => {
  const tokens = jwt('RS256')
  const [head = '', body = '', signature = ''] = (tokens.make('alice', 7, 0) ?? '').split('.')
  const root = part({ username: 'root', revision: 7 })

  // The algorithm confusion attack: an HMAC whose secret is the public key.
  const pem = createSecretKey(Buffer.from(rsa.publicKey.export({ type: 'spki', format: 'pem' })))
  const confused = new Jwt({ method: 'HS256', verifyKey: pem, signKey: pem, ttlMs: 5000 }).make('root', 7, 0) ?? ''

  const forged = [
    // No algorithm, and no signature.
    `${part({ alg: 'none' })}.${root}.`,
    // Another user under alice's signature.
    `${head}.${root}.${signature}`,
    confused,
    // Malformed tokens.
    `${head}.${body}`,
    'a.b.c',
    '',
  ]

  for (const token of forged) expect(tokens.read(token, 0), token).toBeUndefined()
  expect(tokens.read(`${head}.${body}.${signature}`, 0)).toMatchObject({ username: 'alice' })
})

test('a token is refused before its nbf, and if that is not a number', () => {
  const withNbf = (nbf: unknown): string => {
    const text = `${part({ alg: 'HS256' })}.${part({ username: 'alice', revision: 7, nbf })}`
    return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`
  }
  const tokens = jwt('HS256')

  expect(tokens.read(withNbf(100), 100_000)).toMatchObject({ username: 'alice' })
  expect(tokens.read(withNbf(100), 99_999)).toBeUndefined()
  expect(tokens.read(withNbf('0'), 100_000)).toBeUndefined()
})
