import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { proofBytes } from '../../../test/fixtures/bitcoin/sample-blocks.ts'
import { a, b, coinbase, headerOf, idOf, ids } from '../../../test/fixtures/bitcoin/sample-ids.ts'
import { readProof } from './merkle-proof.ts'

// Goal: a valid Merkle proof proves its transactions, and a damaged one is rejected. `proofBytes(header, ids, indexes)`
// builds the proof for the transactions at those indexes. `coinbase`, `a` and `b` are the first of the five `ids`.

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

// A proof has these parts: the block's header (80 bytes), its number of transactions (4 bytes, little-endian), the
// number of hashes (1 byte here), the hashes, the number of flag bytes (1 byte here), and the flag bytes.
describe('a proof is malformed', () => {
  const transactionCountOffset = 80
  const firstHashOffset = 85
  const proof = proofBytes(headerOf(ids), ids, [0, 3])
  // The proof has one flag bit for each node that it visits in the tree. These need two bytes.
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
    // In a row of odd length, Bitcoin pairs the last node with itself. So a list with b twice has the same root as these
    // three, and could prove that b is also the fourth transaction.
    const three = [coinbase, a, b]
    const repeated = proofBytes(headerOf(three), [...three, b], [2, 3])

    expect(() => readProof(repeated)).toThrow('the proof repeats a node')
    expect(readProof(proofBytes(headerOf(three), three, [2])).proven).toEqual([{ id: b, index: 2 }])
  })
})
