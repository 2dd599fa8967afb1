import { describe, expect, test } from 'vitest'
import { blockBytes, sampleCoinbase, sampleTransaction } from '../../../test/fixtures/bitcoin/sample-blocks.ts'
import { BlockReader } from './block-reader.ts'
import { checkBlock, checkHeight, InvalidBlock, readBlock } from './block.ts'
import type { BlockProblem } from './block.ts'
import { writeHeader } from './header.ts'
import { merkleRoot } from './merkle-tree.ts'
import { mainnet } from './networks.ts'
import { parseTransaction } from './transaction.ts'

// Goal: a block is accepted only with exactly the transactions that were mined, and with the right height in its first
// transaction, the coinbase. Method: synthetic blocks.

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

/** Parses and checks a block. Returns why it is rejected, or undefined if it is valid. */
function refusal(bytes: Uint8Array): BlockProblem | undefined {
  return problemOf(() => checkBlock(readBlock(new BlockReader(bytes))))
}

/** Returns why this coinbase script is rejected in a block at `height`, or undefined if it is accepted. */
function heightProblem(script: readonly number[], height: number, network = mainnet): BlockProblem | undefined {
  return problemOf(() => checkHeight(Uint8Array.from(script), height, network))
}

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
    expect(heightProblem(script, height)).toBeUndefined()
    expect(heightProblem(script, height + 1)).toBe('wrong-height')
  })

  test('on a test network encodes heights up to 16 in one byte', () => {
    // This network requires the height from block 1 on.
    const network = { ...mainnet, versionHeights: [1, 1, 1] } as const
    const opcodeFor16 = 0x60
    const length = 1

    expect(heightProblem([opcodeFor16], 16, network)).toBeUndefined()
    expect(heightProblem([length, 17], 17, network)).toBeUndefined()
    expect(heightProblem([length, 16], 16, network)).toBe('wrong-height')
  })
})
