import { createPublicKey } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { Ed25519Verifier } from './signatures.ts'

// Goal: pitfall M17, a single verdict on the signatures about which verifiers disagree. Method: the twelve cases of
// Chalkias, Garillot and Nikolaenko, "Taming the many EdDSAs". Only case 3 has neither a point of small order nor a
// non-canonical encoding, and is valid without the cofactor.

type Case = Readonly<Record<'message' | 'pub_key' | 'signature', string>>

function isAccepted({ message, pub_key, signature }: Case): boolean {
  const x = Buffer.from(pub_key, 'hex').toString('base64url')
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' })
  try {
    return new Ed25519Verifier({ a: key }).verify('a', Buffer.from(message, 'hex'), Buffer.from(signature, 'hex'))
  } catch (error) {
    if (error instanceof TypeError && error.message.includes('small order')) return false
    throw error
  }
}

test('pitfall M17: of the twelve edge cases, one is accepted', () => {
  const file = join(inject('published')['ed25519'] ?? '', 'ed25519-speccheck/cases.json')
  const cases = JSON.parse(readFileSync(file, 'utf8')) as Case[]

  const verdicts = cases.map((edgeCase) => (isAccepted(edgeCase) ? 'V' : 'X'))

  expect(verdicts.join('')).toBe('XXXVXXXXXXXX')
})
