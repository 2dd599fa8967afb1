import { generateKeyPairSync } from 'node:crypto'
import { expect, test } from 'vitest'
import { LyingPort } from '../../../../examples/ledger/lying-port.ts'
import { keyTextOf, questionOf, readAnswer } from '../../src/replicate/clients/vouched/statements.ts'

// In examples/ledger, the faulty member Mallory answers clients through a `LyingPort`, which invents a balance and
// encodes it by hand. Clients must ignore her answer because the other members outvote her, and not because it is
// malformed. `readAnswer` is the client's decoder, and returns undefined unless one of the given keys has signed.

test("Mallory's false answer is validly signed, and names the right cluster", () => {
  const { privateKey, publicKey } = generateKeyPairSync('ed25519')
  const port = new LyingPort('ledger', privateKey.export({ type: 'pkcs8', format: 'pem' }))
  const key = keyTextOf(publicKey)
  // A batch of queries is a random nonce followed by the queries, with tabs between them.
  const question = questionOf('queries', 'nonce\t["balance","alice"]')

  const text = port.falseAnswer(question.about, question.text)

  expect(readAnswer(question, text, new Set([key]))).toEqual({ key, cluster: 'ledger', fields: ['1000000'] })
})
