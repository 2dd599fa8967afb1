import { createHmac, createSecretKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { expect, test } from 'vitest'
import { Jwt } from './jwt.ts'

// Goal: only tokens signed with this cluster's key are accepted. Method: tokens of each method, and forged ones.
// `make` and `read` take the current time in milliseconds as their last argument. In a token, `exp` (its expiry) and
// `nbf` (not before) are in seconds. `read` returns undefined for a token that it refuses.

const ttlMs = 5000
/** The version of the users and roles, which each token records. */
const revision = 7

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 })
const secret = createSecretKey(Buffer.from('secret'))

/** Encodes a token's header or claims. */
const encodePart = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')

function keyPairFor(method: string): { publicKey: KeyObject; privateKey: KeyObject } {
  if (method.startsWith('HS')) return { publicKey: secret, privateKey: secret }
  if (method.startsWith('ES')) return generateKeyPairSync('ec', { namedCurve: 'P-256' })
  return method === 'EdDSA' ? generateKeyPairSync('ed25519') : rsa
}

/** Issues and verifies tokens with this signing method. */
function jwt(method: string): Jwt {
  const pair = keyPairFor(method)
  return new Jwt({ method, verifyKey: pair.publicKey, signKey: pair.privateKey, ttlMs })
}

test.each([
  { method: 'RS256', otherMethod: 'PS256' },
  { method: 'PS384', otherMethod: 'RS256' },
  { method: 'ES256', otherMethod: 'RS256' },
  { method: 'HS512', otherMethod: 'HS256' },
  { method: 'EdDSA', otherMethod: 'RS256' },
])('$method: a token is accepted until it expires, and not with $otherMethod', ({ method, otherMethod }) => {
  const tokens = jwt(method)
  const issuedAt = 1_000_000
  const expiresAt = issuedAt + ttlMs
  const token = tokens.make('alice', revision, issuedAt) ?? ''

  expect(tokens.read(token, issuedAt)).toEqual({ username: 'alice', revision, exp: expiresAt / 1000 })
  expect(tokens.read(token, expiresAt)).toBeUndefined()
  expect(jwt(otherMethod).read(token, 0)).toBeUndefined()
})

test('a token cannot choose its algorithm or be modified', () => {
  const tokens = jwt('RS256')
  const [head = '', body = '', signature = ''] = (tokens.make('alice', revision, 0) ?? '').split('.')
  const root = encodePart({ username: 'root', revision })

  // The algorithm confusion attack: an HMAC whose secret is the public key.
  const pem = createSecretKey(Buffer.from(rsa.publicKey.export({ type: 'spki', format: 'pem' })))
  const confused = new Jwt({ method: 'HS256', verifyKey: pem, signKey: pem, ttlMs }).make('root', revision, 0) ?? ''

  const forged = [
    // No algorithm, and no signature.
    `${encodePart({ alg: 'none' })}.${root}.`,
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
    const text = `${encodePart({ alg: 'HS256' })}.${encodePart({ username: 'alice', revision, nbf })}`
    return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`
  }
  const tokens = jwt('HS256')

  expect(tokens.read(withNbf(100), 100_000)).toMatchObject({ username: 'alice' })
  expect(tokens.read(withNbf(100), 99_999)).toBeUndefined()
  expect(tokens.read(withNbf('0'), 100_000)).toBeUndefined()
})
