import { describe, expect, test } from 'vitest'
import {
  blockAt,
  headers,
  joined,
  now,
  paymentAtHeight4,
  readFiles,
} from '../../../test/fixtures/bitcoin/regtest-files.ts'
import { ChainReader } from './chain-reader.ts'

// Goal: `ChainReader` links blocks that arrive in any order. Method: files with the blocks at the heights 1 to 8.
//
// The files may hold several unconnected pieces of the chain, called `segments`. The reader's `tree` is the main
// segment, and `waitingBlocks` counts the blocks that are not connected to it.

describe('blocks may arrive', () => {
  test('in any order, and twice', () => {
    const firstFile = joined(...[1, 8, 4, 3].map(blockAt))
    const secondFile = joined(...[6, 2, 7, 5, 3].map(blockAt))

    const reader = readFiles(firstFile, secondFile)

    expect(reader.tree?.best.height).toBe(8)
    expect(reader.waitingBlocks).toBe(0)
    expect(reader.blockOf(paymentAtHeight4)?.height).toBe(4)
  })

  // The resulting segment starts at the genesis block, or at the oldest block that was read if the first are missing.
  test.each([
    { heights: [8, 7, 6, 5, 4, 3, 2, 1], startHeight: 0 },
    { heights: [5, 1, 8, 4, 3, 6, 2, 7], startHeight: 0 },
    { heights: [6, 8, 4, 4, 3, 7, 5], startHeight: 3 },
  ])('before their ancestors, in one file or many: $heights', ({ heights, startHeight }) => {
    const filePerBlock = heights.map(blockAt)
    const singleFile = [joined(...filePerBlock)]
    const [heightOfFirstRead] = heights

    for (const files of [filePerBlock, singleFile]) {
      const reader = new ChainReader({ now, transactions: [paymentAtHeight4], height: heightOfFirstRead })
      for (const file of files) reader.read(file, 'file')

      expect(reader.segments).toMatchObject([{ start: { height: startHeight }, best: { height: 8 } }])
      expect(reader.waitingBlocks).toBe(0)
      expect(reader.blockOf(paymentAtHeight4)?.height).toBe(4)
    }
  })

  test('before the headers that link them', () => {
    const reader = readFiles(blockAt(4), joined(...headers))

    expect(reader.segments).toHaveLength(1)
    expect(reader.blockOf(paymentAtHeight4)?.height).toBe(4)
  })

  test('without their parents, and are then excluded from the main segment', () => {
    const beforeGap = [1, 2, 3].map(blockAt)
    const afterGap = [5, 6, 7, 8].map(blockAt)

    const reader = readFiles(joined(...beforeGap, ...afterGap))

    expect(reader.tree?.best.height).toBe(3)
    expect(reader.waitingBlocks).toBe(afterGap.length)
    expect(reader.blockOf(paymentAtHeight4)).toBeUndefined()
  })
})
