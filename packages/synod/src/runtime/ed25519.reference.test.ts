import { createPublicKey } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, inject, test } from 'vitest'
import { Ed25519Verifier } from './signatures.ts'

// Goal: every Node.js release gives the same verdict on the signatures about which Ed25519 verifiers disagree (M17 in
// the list of pitfalls). Method: the twelve published cases of Chalkias, Garillot and Nikolaenko, "Taming the many
// EdDSAs". Counting from 0, only case 3 must be accepted: it alone has neither a point of small order nor a
// non-canonical encoding, and is valid without the cofactor.

type Case = Readonly<Record<'message' | 'pub_key' | 'signature', string>>

function isAccepted({ message, pub_key, signature }: Case): boolean {
  // A JSON Web Key has the raw public key in its field `x`.
  const x = Buffer.from(pub_key, 'hex').toString('base64url')
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' })
  try {
    return new Ed25519Verifier({ a: key }).verify('a', Buffer.from(message, 'hex'), Buffer.from(signature, 'hex'))
  } catch (error) {
    // The constructor rejects a weak key, which counts as rejecting its signature.
    if (error instanceof TypeError && error.message.includes('small order')) return false
    throw error
  }
}

test('pitfall M17: of the twelve edge cases, one is accepted', () => {
  // The test setup provides the directory with the published cases.
  const file = join(inject('published')['ed25519'] ?? '', 'ed25519-speccheck/cases.json')
  const cases = JSON.parse(readFileSync(file, 'utf8')) as Case[]

  const acceptedIndexes = cases.flatMap((edgeCase, index) => (isAccepted(edgeCase) ? [index] : []))

  expect(cases).toHaveLength(12)
  expect(acceptedIndexes).toEqual([3])
})
