import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { expect, test } from 'vitest'
import { writeContactWithKey } from '../member/index.ts'
import { addedKeyProblem } from './added-member-keys.ts'

// A member that is added to a Byzantine cluster brings its own public key. `addedKeyProblem` returns why the key is
// refused, or undefined. It finds the keys in use in the members' contacts (their published metadata).

const newKey = (): string =>
  generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' }).toString('base64')

test('two members cannot share a key, however it is encoded', () => {
  const usedKey = newKey()
  const freshKey = newKey()
  const contactWithoutKey = '{"v":1}'
  const contacts = { a: contactWithoutKey, e: writeContactWithKey([], usedKey) }
  const initialKeys: KeyObject[] = []
  const usedKeyInBase64Url = usedKey.replaceAll('+', '-').replaceAll('/', '_')

  expect(addedKeyProblem(freshKey, contacts, initialKeys)).toBe(undefined)
  for (const encoding of [usedKey, ` ${usedKey}`, usedKeyInBase64Url])
    expect(addedKeyProblem(encoding, contacts, initialKeys)).toMatch(/^another member already uses this key/)
})
