import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { writeContactWithKey } from '../member/index.ts'
import { addedKeyProblem } from './added-member-keys.ts'

const newKey = (): string =>
  generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'der' }).toString('base64')

test('two members cannot share a key, however it is encoded', () => {
  const [known, other] = [newKey(), newKey()]
  const contacts = { a: '{"v":1}', e: writeContactWithKey([], known) }
  expect(addedKeyProblem(other, contacts, [])).toBe(undefined)
  for (const text of [known, ` ${known}`, known.replaceAll('+', '-').replaceAll('/', '_')])
    expect(addedKeyProblem(text, contacts, [])).toMatch(/^another member already uses this key/)
})
