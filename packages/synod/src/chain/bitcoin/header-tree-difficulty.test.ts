import { describe, expect, test } from 'vitest'
import { easyNetwork, extend, newTree, tryToExtend } from '../../../test/fixtures/bitcoin/easy-header-trees.ts'
import { present } from '../../core/index.ts'
import { mineAfter } from '../../lab/chains/mined-headers.ts'
import { requiredBits } from './rules.ts'

// Goal: a `HeaderTree` adjusts the target as Bitcoin does: every 2016 blocks (a period), so that a block takes 600
// seconds. A header's `bits` encode its target, and a lower target takes more work. `extend` adds a number of valid
// headers. `tryToExtend` adds one with the given fields, and returns the reason if it is rejected.

/** The target of the first period. A block takes two hashes on average. */
const initialBits = 0x207fffff
/** After a period of 2015 · 300 s instead of 2016 · 600 s, the target is the initial one times 2015 / 4032. */
const bitsAfterFastPeriod = 0x203ff7de

describe('a new difficulty period', () => {
  test('pitfall M5: derives its target from the 2015 intervals of the previous period', () => {
    const tree = newTree()
    const lastOfPeriod = extend(tree, 2015, { secondsApart: 300 })

    expect(requiredBits(easyNetwork, lastOfPeriod, lastOfPeriod.time + 300)).toBe(bitsAfterFastPeriod)
    expect(tryToExtend(tree, { bits: initialBits })).toBe('wrong-target')

    // A block now takes four hashes instead of two.
    const firstOfPeriod = extend(tree, 1)
    expect(firstOfPeriod.work - lastOfPeriod.work).toBe(4n)
  })

  test('pitfall M6: derives its target from the blocks of its own branch', () => {
    // The best chain has already begun its second period. Two other branches leave it at height 2000, and each reaches
    // the end of the first period, at height 2015.
    const tree = newTree()
    const common = extend(tree, 2000)
    extend(tree, 20)

    const fast = extend(tree, 15, { secondsApart: 1, parent: common })
    const slow = extend(tree, 15, { secondsApart: 100_000, parent: common })

    const fastBits = requiredBits(easyNetwork, fast, fast.time + 600)
    const slowBits = present(requiredBits(easyNetwork, slow, slow.time + 600), 'the whole period is known')
    expect(fastBits).toBeLessThan(slowBits)
    expect(tryToExtend(tree, { bits: slowBits }, fast)).toBe('wrong-target')
    expect(tryToExtend(tree, {}, fast)).toBeUndefined()
  })

  test('pitfall M5: with BIP 94 begins at most ten minutes before the last one ended', () => {
    // BIP 94 is the fix for the time warp attack. The first period's last block is dated far ahead, so that the two
    // headers below are still later than the median time.
    const tree = newTree({ ...easyNetwork, bip94: true })
    extend(tree, 2014)
    const last = tree.add(mineAfter(tree, tree.best, { time: tree.best.time + 5000 }))

    expect(tryToExtend(tree, { time: last.time - 601 })).toBe('too-early')
    expect(tryToExtend(tree, { time: last.time - 600 })).toBeUndefined()
  })

  test('on testnets, only a block after a 20-minute gap has minimum difficulty', () => {
    const twentyMinutes = 1200
    const network = { ...easyNetwork, easyAfterPause: true }
    const easiestBits = network.limit
    const tree = newTree(network)
    const firstOfPeriod = extend(tree, 2016, { secondsApart: 300 })
    expect(firstOfPeriod.bits).toBe(bitsAfterFastPeriod)

    const afterGap = extend(tree, 1, { secondsApart: twentyMinutes + 1 })
    const withoutGap = extend(tree, 1, { secondsApart: twentyMinutes })
    expect(afterGap.bits).toBe(easiestBits)
    expect(withoutGap.bits).toBe(bitsAfterFastPeriod)

    // Go on to the end of the second period, whose last block has minimum difficulty.
    extend(tree, 2012, { secondsApart: 300 })
    const lastOfPeriod = extend(tree, 1, { secondsApart: twentyMinutes + 1 })
    expect(lastOfPeriod.bits).toBe(easiestBits)

    // testnet3 derives the next target from that easy block, and testnet4 (BIP 94) from the period's first block.
    const onTestnet3 = requiredBits(network, lastOfPeriod, lastOfPeriod.time + 1)
    const onTestnet4 = requiredBits({ ...network, bip94: true }, lastOfPeriod, lastOfPeriod.time + 1)
    expect(onTestnet3).toBeGreaterThan(present(onTestnet4, 'the whole period is known'))
  })
})
