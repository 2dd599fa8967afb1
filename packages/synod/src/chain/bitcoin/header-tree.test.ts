import { describe, expect, test } from 'vitest'
import {
  addHeader,
  easyNetwork,
  extend,
  newTree,
  now,
  problemOf,
  tryToExtend,
} from '../../../test/fixtures/bitcoin/easy-header-trees.ts'
import { mineAfter } from '../../lab/chains/mined-headers.ts'
import { headerHash, writeHeader } from './header.ts'
import { networks } from './networks.ts'

// Goal: a `HeaderTree` rejects exactly the headers that break Bitcoin's rules, and follows the chain with most work.
// Method: chains mined with mainnet's rules and an easy target. `extend` adds a number of valid headers, and
// `addHeader` adds one and returns its bytes. `tryToExtend` adds one with the given fields, and returns the reason if
// it is rejected.

describe('a header is rejected', () => {
  test('until its parent has been added', () => {
    const tree = newTree()
    const other = newTree()
    const first = addHeader(other)
    const second = mineAfter(other, other.best)

    expect(problemOf(() => tree.add(second))).toEqual({ code: 'unknown-parent', previous: headerHash(first) })

    tree.add(first)
    expect(tree.add(second).height).toBe(2)
  })

  test('without proof of work', () => {
    const tree = newTree()
    const header = mineAfter(tree, tree.best)
    const nonceOffset = 76
    for (let nonce = 0; nonce < 64; nonce++) {
      header[nonceOffset] = nonce
      // The target admits the lower half of all hashes, so only a hash's most significant byte matters.
      const isWork = Number.parseInt(headerHash(header).slice(0, 2), 16) < 0x80
      expect(problemOf(() => newTree().add(header))?.code).toBe(isWork ? undefined : 'no-proof-of-work')
    }
  })

  test('with the wrong target', () => {
    // `bits` encode the target, and a lower target is harder to meet. Both networks require 0x207fffff.
    const slightlyHarder = 0x207ffffe
    const easier = 0x2100ffff
    const regtest = networks.find(({ name }) => name === 'regtest')

    expect(tryToExtend(newTree(), { bits: slightlyHarder })).toBe('wrong-target')
    expect(tryToExtend(newTree(regtest), { bits: slightlyHarder })).toBe('wrong-target')
    expect(tryToExtend(newTree(), { bits: easier })).toBe('wrong-target')
  })

  test('pitfall M7: unless it is later than the median of the 11 before it', () => {
    const tree = newTree()
    expect(tryToExtend(tree, { time: tree.start.time })).toBe('too-early')

    // These early headers keep the median low, so that the following ones are valid in any order.
    extend(tree, 11, { secondsApart: 1 })
    // Add 11 headers whose timestamps are out of order, so that their median is not that of the middle block.
    const base = tree.start.time + 100
    for (const seconds of [50, 10, 90, 20, 80, 30, 70, 40, 60, 55, 65])
      tree.add(mineAfter(tree, tree.best, { time: base + seconds }))
    const median = base + 55

    expect(tryToExtend(tree, { time: median })).toBe('too-early')
    expect(tryToExtend(tree, { time: median + 1 })).toBeUndefined()
  })

  test("pitfall M7: if it is more than two hours ahead of the caller's clock", () => {
    const tree = newTree()
    const twoHours = 7200
    expect(tryToExtend(tree, { time: now + twoHours + 1 })).toBe('in-the-future')
    expect(tryToExtend(tree, { time: now + twoHours })).toBeUndefined()
  })

  test('with a version that a soft fork has retired', () => {
    const tree = newTree()
    extend(tree, 98)

    // Version 2 is required from height 100. The first header below has height 99, and is added.
    expect(tryToExtend(tree, { version: 1 })).toBeUndefined()
    expect(tryToExtend(tree, { version: 1 })).toBe('old-version')
    expect(tryToExtend(tree, { version: 0x2000_0000 })).toBeUndefined()
    expect(tryToExtend(tree, { version: -1 })).toBe('old-version')
  })
})

test('a header may follow its parent by as little as a second', () => {
  expect(tryToExtend(newTree(), { time: easyNetwork.genesis.time + 1 })).toBeUndefined()
})

describe('pitfall M2: the best chain', () => {
  test('has the most work, and the first one seen wins a tie', () => {
    const tree = newTree()
    const common = extend(tree, 2)
    const first = extend(tree, 2)
    // The other interval only makes these headers differ from those of the first branch.
    const second = extend(tree, 2, { secondsApart: 601, parent: common })

    expect(second.work).toBe(first.work)
    expect(tree.best).toBe(first)
    expect(tree.isOnBestChain(second)).toBe(false)

    const longer = extend(tree, 1, { parent: second })
    expect(tree.best).toBe(longer)
    expect(tree.isOnBestChain(common)).toBe(true)
    expect(tree.isOnBestChain(second)).toBe(true)
    expect(tree.isOnBestChain(first)).toBe(false)
  })

  test('is not changed by duplicate headers', () => {
    const tree = newTree()
    const headers = Array.from({ length: 3 }, () => addHeader(tree))
    const { best } = tree

    const genesisAgain = tree.add(writeHeader(easyNetwork.genesis))
    const headersAgain = headers.map((header) => tree.add(header))

    expect(genesisAgain).toBe(tree.start)
    expect(headersAgain.map(({ height }) => height)).toEqual([1, 2, 3])
    expect(tree.size).toBe(4)
    expect(tree.best).toBe(best)
    expect(tree.find(tree.hashOf(best))).toBe(best)
  })
})
