import { describe, expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { sampleTransaction } from '../../../test/fixtures/bitcoin/sample-blocks.ts'
import { merkleRoot } from './merkle-tree.ts'
import { mainnet } from './networks.ts'
import { parseTransaction } from './transaction.ts'

// Goal: a transaction gets Bitcoin's ID in any serialization, and malformed ones are rejected. Method: Bitcoin's first
// transaction, and a synthetic one.

test("the ID of Bitcoin's first transaction is the genesis block's Merkle root", () => {
  const text = 'The Times 03/Jan/2009 Chancellor on brink of second bailout for banks'
  const scriptPrefix = [4, 0xff, 0xff, 0, 0x1d, 1, 4, text.length]
  const script = [...scriptPrefix, ...new TextEncoder().encode(text)]
  // The fields of the transaction, in hexadecimal. Each list and each script begins with its length.
  const fields = {
    version: '01000000',
    inputCount: '01',
    spentOutput: `${'00'.repeat(32)}ffffffff`,
    inputScript: Buffer.from([script.length, ...script]).toString('hex'),
    sequence: 'ffffffff',
    outputCount: '01',
    amount: '00f2052a01000000',
    outputScript:
      '434104678afdb0fe5548271967f1a67130b7105cd6a828e03909a67962e0ea1f61deb649f6bc3f4cef38c4f35504e51ec112de5c384df7ba0b8d578a4c702b6bf11d5fac',
    lockTime: '00000000',
  }
  const bytes = Buffer.from(Object.values(fields).join(''), 'hex')

  const { id, coinbase: parsedScript } = parseTransaction(bytes)

  expect(merkleRoot([id])).toEqual({ root: mainnet.genesis.merkleRoot, repeats: false })
  expect(new TextDecoder().decode(parsedScript?.subarray(scriptPrefix.length))).toBe(text)
})

describe('a transaction', () => {
  const transaction = sampleTransaction(1)
  // A transaction begins with its version, and ends with its lock time.
  const versionBytes = 4
  const lockTimeBytes = 4

  test('has the same id with and without its witnesses', () => {
    const version = transaction.subarray(0, versionBytes)
    const inputsAndOutputs = transaction.subarray(versionBytes, -lockTimeBytes)
    const lockTime = transaction.subarray(-lockTimeBytes)
    const segwitMarker = [0, 1]
    // Two items: an empty one, and one of three bytes.
    const witness = [2, 0, 3, 7, 7, 7]

    const withWitness = Uint8Array.from([...version, ...segwitMarker, ...inputsAndOutputs, ...witness, ...lockTime])

    expect(parseTransaction(withWitness)).toEqual(parseTransaction(transaction))
  })

  test('is malformed if it is truncated', () => {
    for (let length = 0; length < transaction.length; length++)
      expect(() => parseTransaction(transaction.subarray(0, length)), `${length} bytes`).toThrow(Malformed)
  })

  test('is malformed if it has trailing bytes', () => {
    expect(() => parseTransaction(Uint8Array.from([...transaction, 0]))).toThrow('1 bytes follow the transaction')
  })

  test('is malformed if it claims more inputs than it has bytes for', () => {
    // The number of inputs follows the version. 0xfe announces a number of four bytes.
    const hugeCount = [0xfe, 0xff, 0xff, 0xff, 0x7f]
    const changed = transaction.slice()
    changed.set(hugeCount, versionBytes)

    expect(() => parseTransaction(changed)).toThrow('a list of 2147483647 elements')
  })
})
