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

/** Signs the blocks of a protocol that adds no fields of its own. */
const blocks = signedBlocks<object>({ write: () => undefined, read: () => ({}), leastBytes: 0 })

// Block IDs have 32 bytes. A chain is named by the ID of its genesis block.
const chain = '0a'.repeat(32)
const otherChain = '0b'.repeat(32)
const firstParent = '0c'.repeat(32)
/** Two blocks for one slot are made different by giving them different parents. */
const secondParent = '0b'.repeat(32)

/** An empty block that producer a has signed for this chain. */
function signedBlock(slot: number, parent = firstParent, signedFor = chain): SignedBlock {
  const signer = { sign: (statement: Uint8Array) => signatureOf('a', statement) }
  return blocks.sign(signedFor, { parent, producer: 'a', slot, payments: [] }, signer)
}

/** The claim that a has signed both blocks for slot 5. */
function evidence(one: SignedBlock, other: SignedBlock): Equivocation {
  return { producer: 'a', slot: 5, blocks: [one, other] }
}

test('pitfall N18: two blocks by one producer for one slot prove equivocation', () => {
  const twoBlocks = evidence(signedBlock(5), signedBlock(5, secondParent))

  expect(isEquivocation(chain, twoBlocks, verifier)).toBe(true)
  expect(isEquivocation(chain, { ...twoBlocks, producer: 'b' }, verifier)).toBe(false)
})

test('pitfall N1: a duplicate block, or blocks for different slots, are not equivocation', () => {
  expect(isEquivocation(chain, evidence(signedBlock(5), signedBlock(5)), verifier)).toBe(false)
  expect(isEquivocation(chain, evidence(signedBlock(5), signedBlock(6)), verifier)).toBe(false)
})

test('a producer may use its key in two chains', () => {
  const sameContent = signedBlock(5, firstParent, otherChain)
  const otherContent = signedBlock(5, secondParent, otherChain)

  expect(isEquivocation(chain, evidence(signedBlock(5), sameContent), verifier)).toBe(false)
  expect(isEquivocation(chain, evidence(signedBlock(5), otherContent), verifier)).toBe(false)
})
