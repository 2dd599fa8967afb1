import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { hashBytes, proofBytes } from '../../../test/fixtures/bitcoin/sample-blocks.ts'
import { DoubleSha256, hashText } from '../double-sha256.ts'
import { writeHeader } from './header.ts'
import { openQuestions, readProof } from './merkle-proof.ts'
import { merkleRoot } from './merkle-tree.ts'
import { mainnet } from './networks.ts'

// Goal: proofs are verified, and their remaining ambiguities are reported. Method: an honest prover, and one that
// misrepresents the depth of the tree.

function idOf(text: string): string {
  return doubleHash(new TextEncoder().encode(text))
}

function doubleHash(bytes: Uint8Array): string {
  const hasher = new DoubleSha256()
  hasher.bytes(bytes)
  return hashText(hasher.hash)
}

/** The header of a block with these transactions. */
function headerOf(ids: readonly string[]): Uint8Array {
  return writeHeader({ ...mainnet.genesis, merkleRoot: merkleRoot(ids).root })
}

const coinbase = idOf('coinbase')
const a = idOf('a')
const b = idOf('b')
const c = idOf('c')
const ids = [coinbase, a, b, c, idOf('d')]

// A proof has these parts: the block's header (80 bytes), its number of transactions (4 bytes, little-endian), the
// number of hashes (1 byte here), the hashes, the number of flag bytes (1 byte here), and the flag bytes. The flags
// describe a depth-first walk from the root, with one bit per node: 1 if a proven transaction is at or below that node.
//
// `proofBytes(header, ids, indexes)` builds the proof for the transactions at those indexes. The coinbase is a block's
// first transaction.
const transactionCountOffset = 80
const firstHashOffset = 85

test('a proof proves exactly the selected transactions, for any block and selection', () => {
  const blocks = fc
    .integer({ min: 1, max: 40 })
    .chain((length) => fc.record({ length: fc.constant(length), indexes: fc.uniqueArray(fc.nat(length - 1)) }))

  fc.assert(
    fc.property(blocks, ({ length, indexes }) => {
      const all = Array.from({ length }, (_, i) => idOf(`${i}`))

      const { proven, transactions } = readProof(proofBytes(headerOf(all), all, indexes))

      const expected = indexes.toSorted((x, y) => x - y).map((index) => ({ id: all[index], index }))
      expect({ proven, transactions }).toEqual({ proven: expected, transactions: length })
    }),
    { numRuns: 15 },
  )
})

describe('a proof is malformed', () => {
  const proof = proofBytes(headerOf(ids), ids, [0, 3])
  const flagBytes = 2

  test('if a hash is modified or the proof is truncated', () => {
    // Every seventh byte is enough to hit each hash several times.
    for (let at = firstHashOffset; at < proof.length - flagBytes; at += 7) {
      const changed = proof.slice()
      changed[at] = (changed[at] ?? 0) ^ 1
      expect(() => readProof(changed), `byte ${at}`).toThrow(Malformed)
      expect(() => readProof(proof.subarray(0, at))).toThrow(Malformed)
    }
  })

  test.each([
    { what: 'no transactions', bytes: [0, 0, 0, 0], message: 'a block of 0 transactions' },
    {
      what: 'more transactions than fit in a block',
      // 0x411b is 16,667, which is one more than fit.
      bytes: [0x1b, 0x41, 0, 0],
      message: 'a block of 16667 transactions',
    },
    { what: 'fewer transactions than hashes', bytes: [1, 0, 0, 0], message: 'more hashes or flags' },
  ])('with $what', ({ bytes, message }) => {
    const changed = proof.slice()
    changed.set(bytes, transactionCountOffset)

    expect(() => readProof(changed)).toThrow(message)
  })

  test('with more flags than its tree has nodes', () => {
    // Append a byte of flags, and update the count that precedes the flags.
    const longer = Uint8Array.from([...proof, 0])
    const flagCountOffset = proof.length - flagBytes - 1
    longer[flagCountOffset] = flagBytes + 1

    expect(() => readProof(longer)).toThrow('more hashes or flags')
  })

  test('pitfall M8: if it duplicates the last node of an odd row', () => {
    const three = [coinbase, a, b]
    const repeated = proofBytes(headerOf(three), [...three, b], [2, 3])

    expect(() => readProof(repeated)).toThrow('the proof repeats a node')
    expect(readProof(proofBytes(headerOf(three), three, [2])).proven).toEqual([{ id: b, index: 2 }])
  })
})

// An inner node of the tree is the hash of 64 bytes, and so is a 64-byte transaction. A proof therefore may leave open
// whether an ID is really a transaction (`inner-node`), and whether the tree has the claimed height (`depth`).
describe('pitfall M9: ambiguities in a proof', () => {
  test('there are none if the transaction is given and the proof includes the coinbase', () => {
    const proof = readProof(proofBytes(headerOf(ids), ids, [0, 3]))
    expect(openQuestions(proof, { id: c, size: 250 })).toEqual([])
    expect(openQuestions(proof, undefined)).toEqual(['inner-node'])

    const alone = readProof(proofBytes(headerOf(ids), ids, [3]))
    expect(openQuestions(alone, { id: c, size: 250 })).toEqual(['depth'])
  })

  test('an ID may be an inner node if the prover hides the bottom row', () => {
    const nodes = [merkleRoot([coinbase, a]).root, merkleRoot([b, c]).root]

    const proof = readProof(proofBytes(headerOf([coinbase, a, b, c]), nodes, [0, 1]))
    expect(proof.proven.map(({ id }) => id)).toEqual(nodes)

    // The supposed transaction consists of the two IDs below the node.
    const bytes = Uint8Array.from([...hashBytes(b), ...hashBytes(c)])
    expect(doubleHash(bytes)).toBe(nodes[1])
    expect(openQuestions(proof, { id: nodes[1] ?? '', size: bytes.length })).toEqual(['inner-node'])
  })

  test('a 64-byte transaction may pose as an inner node above a transaction that was never mined', () => {
    const unmined = idOf('a payment that was never made')
    const carrier = Uint8Array.from([...hashBytes(idOf('anything')), ...hashBytes(unmined)])
    const mined = headerOf([coinbase, doubleHash(carrier)])
    // The block has two leaves, but the prover claims four. It presents the coinbase's ID as the node above the first
    // two, and the halves of `carrier` as the last two.
    const transactionCount = [4, 0, 0, 0]
    const hashes = [3, ...hashBytes(coinbase), ...carrier]
    // From the lowest bit: the root (1), its left child (0), its right child (1), leaf 2 (0) and leaf 3 (1).
    const flags = [1, 0b10101]
    const forged = Uint8Array.from([...mined, ...transactionCount, ...hashes, ...flags])

    const proof = readProof(forged)
    expect(proof.proven).toEqual([{ id: unmined, index: 3 }])
    expect(openQuestions(proof, { id: unmined, size: 250 })).toEqual(['depth'])
  })

  test('the first half of a 64-byte coinbase may pose as the coinbase ID', () => {
    // A coinbase begins with its version, its number of inputs, and zeros. These are its first 32 bytes, written like
    // an ID: in hexadecimal, with the last byte first.
    const firstHalf = `${'0'.repeat(54)}0100000001`
    const shortCoinbase = Uint8Array.from([...hashBytes(firstHalf), ...hashBytes(c)])

    // The block has only that transaction, and the prover presents its halves as two.
    const proof = readProof(proofBytes(headerOf([doubleHash(shortCoinbase)]), [firstHalf, c], [0, 1]))
    expect(openQuestions(proof, { id: c, size: 250 })).toEqual(['depth'])
  })
})
