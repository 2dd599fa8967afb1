import { describe, expect, test } from 'vitest'
import { hashBytes, proofBytes } from '../../../test/fixtures/bitcoin/sample-blocks.ts'
import { a, b, c, coinbase, doubleHash, headerOf, idOf, ids } from '../../../test/fixtures/bitcoin/sample-ids.ts'
import { openQuestions, readProof } from './merkle-proof.ts'
import { merkleRoot } from './merkle-tree.ts'

// Goal: `openQuestions` reports how a valid Merkle proof could still mislead. An inner node of the tree is the hash of
// 64 bytes, and so is a 64-byte transaction. A proof may therefore leave open whether an ID is really a transaction
// (`inner-node`), and whether the tree has the claimed height (`depth`).
//
// `proofBytes(header, ids, indexes)` builds the proof for the transactions at those indexes. `coinbase`, `a`, `b` and
// `c` are the first of the five `ids`. The coinbase is a block's first transaction.

describe('pitfall M9: ambiguities in a proof', () => {
  /** Any size of a transaction other than 64 bytes. */
  const ordinarySize = 250
  const coinbaseIndex = ids.indexOf(coinbase)
  const indexOfC = ids.indexOf(c)

  test('there are none if the transaction is given and the proof includes the coinbase', () => {
    const proof = readProof(proofBytes(headerOf(ids), ids, [coinbaseIndex, indexOfC]))
    expect(openQuestions(proof, { id: c, size: ordinarySize })).toEqual([])
  })

  test('an ID may be an inner node if the transaction is not given', () => {
    const proof = readProof(proofBytes(headerOf(ids), ids, [coinbaseIndex, indexOfC]))
    expect(openQuestions(proof, undefined)).toEqual(['inner-node'])
  })

  test('the depth is open if the proof does not include the coinbase', () => {
    const proof = readProof(proofBytes(headerOf(ids), ids, [indexOfC]))
    expect(openQuestions(proof, { id: c, size: ordinarySize })).toEqual(['depth'])
  })

  test('an ID may be an inner node if the prover hides the bottom row', () => {
    // The block has four transactions. The prover claims that it has two, and gives the inner nodes as their IDs.
    const leftNode = merkleRoot([coinbase, a]).root
    const rightNode = merkleRoot([b, c]).root
    const nodes = [leftNode, rightNode]

    const proof = readProof(proofBytes(headerOf([coinbase, a, b, c]), nodes, [0, 1]))
    expect(proof.proven.map(({ id }) => id)).toEqual(nodes)

    // The supposed transaction consists of the two IDs below the node.
    const bytes = Uint8Array.from([...hashBytes(b), ...hashBytes(c)])
    expect(doubleHash(bytes)).toBe(rightNode)
    expect(openQuestions(proof, { id: rightNode, size: bytes.length })).toEqual(['inner-node'])
  })

  test('a 64-byte transaction may pose as an inner node above a transaction that was never mined', () => {
    const unmined = idOf('a payment that was never made')
    const carrier = Uint8Array.from([...hashBytes(idOf('anything')), ...hashBytes(unmined)])
    const mined = headerOf([coinbase, doubleHash(carrier)])
    // The block has two leaves, but the prover claims four, and presents the halves of `carrier` as the last two:
    //
    //                        root
    //          coinbase              hash of carrier      the real leaves
    //      leaf 0    leaf 1        anything   unmined     the claimed leaves, of which 0 and 1 are never shown
    const transactionCount = [4, 0, 0, 0]
    const hashCount = 3
    const hashes = [...hashBytes(coinbase), ...carrier]
    // The flags describe a depth-first walk, with a 1 for each node that has a proven transaction at or below it. From
    // the lowest bit: the root (1), its left child (0), its right child (1), leaf 2 (0) and leaf 3 (1).
    const flagByteCount = 1
    const flags = 0b10101
    const forged = Uint8Array.from([...mined, ...transactionCount, hashCount, ...hashes, flagByteCount, flags])

    const proof = readProof(forged)
    expect(proof.proven).toEqual([{ id: unmined, index: 3 }])
    expect(openQuestions(proof, { id: unmined, size: ordinarySize })).toEqual(['depth'])
  })

  test('the first half of a 64-byte coinbase may pose as the coinbase ID', () => {
    // A coinbase begins with its version, its number of inputs, and zeros. These are its first 32 bytes, written like
    // an ID: in hexadecimal, with the last byte first.
    const firstHalf = `${'0'.repeat(54)}0100000001`
    const shortCoinbase = Uint8Array.from([...hashBytes(firstHalf), ...hashBytes(c)])

    // The block has only that transaction, and the prover presents its halves as two.
    const proof = readProof(proofBytes(headerOf([doubleHash(shortCoinbase)]), [firstHalf, c], [0, 1]))
    expect(openQuestions(proof, { id: c, size: ordinarySize })).toEqual(['depth'])
  })
})
