import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { writeContactWithKey } from '../member/index.ts'
import { addedKeyProblem } from './added-member-keys.ts'

const newKey = (): string =>
  generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' }).toString('base64')

test('two members cannot share a key, however it is encoded', () => {
  const usedKey = newKey()
  const freshKey = newKey()
  const contacts = { a: '{"v":1}', e: writeContactWithKey([], usedKey) }
  const usedKeyInBase64Url = usedKey.replaceAll('+', '-').replaceAll('/', '_')

  expect(addedKeyProblem(freshKey, contacts, [])).toBe(undefined)
  for (const encoding of [usedKey, ` ${usedKey}`, usedKeyInBase64Url])
    expect(addedKeyProblem(encoding, contacts, [])).toMatch(/^another member already uses this key/)
})
