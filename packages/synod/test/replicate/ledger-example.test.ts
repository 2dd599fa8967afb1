import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { LyingPort } from '../../../../examples/ledger/lying-port.ts'
import { keyTextOf, questionOf, readAnswer } from '../../src/replicate/clients/vouched/statements.ts'

// The faulty member of examples/ledger encodes its answers by hand. Clients must ignore them because the other members
// outvote her, and not because they are malformed.

test("Mallory's false answer is validly signed, and names the right cluster", () => {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519')
  const port = new LyingPort('ledger', privateKey.export({ type: 'pkcs8', format: 'pem' }))
  const key = keyTextOf(publicKey)
  const question = questionOf('queries', 'nonce\t["balance","alice"]')

  const text = port.falseAnswer(question.about, question.text)

  expect(readAnswer(question, text, new Set([key]))).toEqual({ key, cluster: 'ledger', fields: ['1000000'] })
})
