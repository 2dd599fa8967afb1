import { describe, expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { blockBytes, sampleCoinbase, sampleTransaction } from '../../../test/fixtures/bitcoin/sample-blocks.ts'
import { BlockReader } from './block-reader.ts'
import { checkBlock, checkHeight, InvalidBlock, readBlock } from './block.ts'
import type { BlockProblem } from './block.ts'
import { writeHeader } from './header.ts'
import { merkleRoot } from './merkle-tree.ts'
import { mainnet } from './networks.ts'
import { parseTransaction } from './transaction.ts'

// Goal: a block is accepted only with exactly the transactions that were mined, in any serialization. Method: Bitcoin's
// first transaction, and synthetic blocks.

const coinbase = sampleCoinbase([1, 7])
const a = sampleTransaction(1)
const b = sampleTransaction(2)

function idOf(bytes: Uint8Array): string {
  return parseTransaction(bytes).id
}

/** Builds a block whose header commits to the transactions in `mined`. */
function block(transactions: readonly Uint8Array[], mined = transactions): Uint8Array {
  const { root } = merkleRoot(mined.map(idOf))
  return blockBytes(writeHeader({ ...mainnet.genesis, merkleRoot: root }), transactions)
}

function problemOf(check: () => void): BlockProblem | undefined {
  try {
    check()
    return undefined
  } catch (error) {
    if (error instanceof InvalidBlock) return error.detail.code
    throw error
  }
}

function refusal(bytes: Uint8Array): BlockProblem | undefined {
  return problemOf(() => checkBlock(readBlock(new BlockReader(bytes))))
}

test("the ID of Bitcoin's first transaction is the genesis block's Merkle root", () => {
  const text = 'The Times 03/Jan/2009 Chancellor on brink of second bailout for banks'
  const script = [4, 0xff, 0xff, 0, 0x1d, 1, 4, text.length, ...new TextEncoder().encode(text)]
  const key =
    '4104678afdb0fe5548271967f1a67130b7105cd6a828e03909a67962e0ea1f61deb649f6bc3f4cef38c4f35504e51ec112de5c384df7ba0b8d578a4c702b6bf11d5fac'
  const input = `01${'00'.repeat(32)}ffffffff${Buffer.from([script.length, ...script]).toString('hex')}ffffffff`
  const bytes = Buffer.from(`01000000${input}0100f2052a0100000043${key}00000000`, 'hex')

  const { id, coinbase: written } = parseTransaction(bytes)

  expect(merkleRoot([id])).toEqual({ root: mainnet.genesis.merkleRoot, repeats: false })
  // The text follows the first eight bytes of the script.
  expect(new TextDecoder().decode(written?.subarray(8))).toBe(text)
})

describe('a transaction', () => {
  test('has the same id with and without its witnesses', () => {
    const version = a.subarray(0, 4)
    const inputsAndOutputs = a.subarray(4, -4)
    const lockTime = a.subarray(-4)
    const segwitMarker = [0, 1]
    // Two items: an empty one, and one of three bytes.
    const witness = [2, 0, 3, 7, 7, 7]

    const withWitness = Uint8Array.from([...version, ...segwitMarker, ...inputsAndOutputs, ...witness, ...lockTime])

    expect(parseTransaction(withWitness)).toEqual(parseTransaction(a))
  })

  test('is malformed if it is truncated, has trailing bytes, or has an oversized count', () => {
    for (let length = 0; length < a.length; length++)
      expect(() => parseTransaction(a.subarray(0, length)), `${length} bytes`).toThrow(Malformed)

    expect(() => parseTransaction(Uint8Array.from([...a, 0]))).toThrow('1 bytes follow the transaction')

    // Overwrite the number of inputs, which follows the four bytes of the version.
    const many = a.slice()
    many.set([0xfe, 0xff, 0xff, 0xff, 0x7f], 4)
    expect(() => parseTransaction(many)).toThrow('a list of 2147483647 elements')
  })
})

describe('a block', () => {
  test('is accepted only with the transactions that were mined', () => {
    expect(refusal(block([coinbase, a, b]))).toBeUndefined()
    expect(refusal(block([coinbase, b, a], [coinbase, a, b]))).toBe('wrong-merkle-root')
    expect(refusal(block([a, b]))).toBe('no-coinbase')
    expect(refusal(block([coinbase, coinbase]))).toBe('no-coinbase')
  })

  test('pitfall M8: is rejected if it repeats a transaction, even though its root matches', () => {
    const mined = [coinbase, a, b]
    const repeated = [coinbase, a, b, b]

    expect(merkleRoot(repeated.map(idOf)).root).toBe(merkleRoot(mined.map(idOf)).root)
    expect(refusal(block(repeated, mined))).toBe('repeated-transactions')
  })

  // From height 227,931 on, the script of the coinbase must begin with the block's height (BIP 34): a length, and then
  // the bytes of the number, lowest first. Its top bit is a sign, so 8,388,608 needs a fourth byte.
  test.each([
    { height: 227_931, script: [3, 0x5b, 0x7a, 3] },
    { height: 8_388_608, script: [4, 0, 0, 0x80, 0] },
    { height: 227_930, script: [] },
  ])('at height $height is accepted with the coinbase prefix $script', ({ height, script }) => {
    expect(problemOf(() => checkHeight(Uint8Array.from(script), height, mainnet))).toBeUndefined()
    const atNextHeight = problemOf(() => checkHeight(Uint8Array.from(script), height + 1, mainnet))
    expect(atNextHeight).toBe('wrong-height')
  })

  test('on a test network encodes heights up to 16 in one byte', () => {
    // This network requires the height from block 1 on. The opcode 0x60 stands for 16.
    const network = { ...mainnet, versionHeights: [1, 1, 1] } as const
    expect(problemOf(() => checkHeight(Uint8Array.of(0x60), 16, network))).toBeUndefined()
    expect(problemOf(() => checkHeight(Uint8Array.of(1, 17), 17, network))).toBeUndefined()
    expect(problemOf(() => checkHeight(Uint8Array.of(1, 16), 16, network))).toBe('wrong-height')
  })
})
