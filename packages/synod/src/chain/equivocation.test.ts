import { expect, test } from 'vitest'
import { encodeUtf8, sha256, type Signs } from '../core/index.ts'
import { isEquivocation, type Equivocation } from './equivocation.ts'
import { signedBlocks, type SignedBlock } from './signed-block.ts'

// Goal: evidence is accepted only if one producer signed two different blocks for one slot. Method: fake signatures
// that hash the signer and the statement.

const signatureOf = (signer: string, statement: Uint8Array): Uint8Array =>
  encodeUtf8(sha256(Uint8Array.from([...encodeUtf8(signer), ...statement])))
const verifier: Pick<Signs, 'verify'> = {
  verify: (signer, statement, signature) => signatureOf(signer, statement).join() === signature.join(),
}

const blocks = signedBlocks<object>({ write: () => undefined, read: () => ({}), leastBytes: 0 })
const [chain, otherChain, parent] = ['0a', '0b', '0c'].map((byte) => byte.repeat(32)) as [string, string, string]

function signedBlock(slot: number, on = parent, name = chain): SignedBlock {
  const signer = { sign: (statement: Uint8Array) => signatureOf('a', statement) }
  return blocks.sign(name, { parent: on, producer: 'a', slot, payments: [] }, signer)
}

function evidence(one: SignedBlock, other: SignedBlock): Equivocation {
  return { producer: 'a', slot: 5, blocks: [one, other] }
}

test('pitfall N18: two blocks by one producer for one slot prove equivocation', () => {
  expect(isEquivocation(chain, evidence(signedBlock(5), signedBlock(5, otherChain)), verifier)).toBe(true)
  expect(
    isEquivocation(chain, { ...evidence(signedBlock(5), signedBlock(5, otherChain)), producer: 'b' }, verifier),
  ).toBe(false)
})

test('pitfall N1: a duplicate block, or blocks for different slots, are not equivocation', () => {
  expect(isEquivocation(chain, evidence(signedBlock(5), signedBlock(5)), verifier)).toBe(false)
  expect(isEquivocation(chain, evidence(signedBlock(5), signedBlock(6)), verifier)).toBe(false)
})

test('a producer may use its key in two chains', () => {
  expect(isEquivocation(chain, evidence(signedBlock(5), signedBlock(5, parent, otherChain)), verifier)).toBe(false)
  expect(isEquivocation(chain, evidence(signedBlock(5), signedBlock(5, otherChain, otherChain)), verifier)).toBe(false)
})
