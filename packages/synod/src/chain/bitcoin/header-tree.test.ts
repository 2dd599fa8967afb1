import { describe, expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { easilyMined, mineAfter } from '../../lab/chains/mined-headers.ts'
import { hashOfText, hashText } from '../double-sha256.ts'
import { headerHash, readHeader, writeHeader } from './header.ts'
import type { Header } from './header.ts'
import { HeaderTree, InvalidHeader } from './header-tree.ts'
import type { HeaderProblem } from './header-tree.ts'
import { mainnet, networks } from './networks.ts'
import type { Network } from './networks.ts'
import { requiredBits } from './rules.ts'
import type { AcceptedHeader } from './rules.ts'

// Goal: on every branch, exactly the headers that Bitcoin's rules allow are accepted. Method: the real genesis blocks,
// and chains mined with mainnet's rules and a target that half of all hashes meet.
//
// A header's `bits` encode its target, and a lower target takes more work. The mined chains begin with 0x207fffff. The
// target is adjusted every 2016 blocks (a period), so that a block takes 600 seconds.

const now = 2_000_000_000
/** Mainnet's rules with the easy target. The header versions 2, 3 and 4 are required from these heights. */
const easy = easilyMined({ ...mainnet, versionHeights: [100, 200, 300] })

function treeOf(network: Network = easy): HeaderTree {
  return new HeaderTree({ network, now })
}

/** Adds `count` headers after `parent`, each `interval` seconds after the one before. */
function extend(tree: HeaderTree, count: number, interval = 600, parent = tree.best): AcceptedHeader {
  let last = parent
  for (let i = 0; i < count; i++) last = tree.add(mineAfter(tree, last, { time: last.time + interval }))
  return last
}

function problemOf(add: () => unknown): HeaderProblem | undefined {
  try {
    add()
    return undefined
  } catch (error) {
    if (error instanceof InvalidHeader) return error.detail
    throw error
  }
}

/** Mines a header with these changes and adds it. Returns why it was rejected, or undefined if the tree has grown. */
function tryToExtend(
  tree: HeaderTree,
  changes: Partial<Header>,
  parent = tree.best,
): HeaderProblem['code'] | undefined {
  return problemOf(() => tree.add(mineAfter(tree, parent, changes)))?.code
}

describe('the networks', () => {
  test.each([
    { name: 'mainnet', hash: '000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f' },
    { name: 'testnet3', hash: '000000000933ea01ad0ee984209779baaec3ced90fa3f408719526f8d77f4943' },
    { name: 'testnet4', hash: '00000000da84f2bafbbc53dee25a72ae507ff4914b867c565be350b0da8bf043' },
    { name: 'signet', hash: '00000008819873e925422c1ff0f99f7cc9bbb232af63a077a480a3633bee1ef6' },
    { name: 'regtest', hash: '0f9188f13cb7b2c71f2a335e3a4fc328bf5beb436012afca590b1a11466e2206' },
  ])('$name has the expected genesis block', ({ name, hash }) => {
    const network = networks.find((candidate) => candidate.name === name) ?? mainnet
    const header = writeHeader(network.genesis)
    expect(headerHash(header)).toBe(hash)
    expect(readHeader(header)).toEqual(network.genesis)
    expect(treeOf(network).best).toMatchObject({ height: 0, parent: undefined })
  })

  test('a hash is written with its last byte first', () => {
    const text = '000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f'
    expect(hashText(hashOfText(text))).toBe(text)
    // In memory, a hash is a list of 32-bit words. The first has the text's last four bytes, in reverse order.
    expect((hashOfText(text)[0] ?? 0) >>> 0).toBe(0x6fe28c0a)
  })
})

describe('a header is rejected', () => {
  test('until its parent has been added', () => {
    const tree = treeOf()
    const other = treeOf()
    const first = mineAfter(other, other.best)
    other.add(first)
    const second = mineAfter(other, other.best)

    expect(problemOf(() => tree.add(second))).toEqual({ code: 'unknown-parent', previous: headerHash(first) })

    tree.add(first)
    expect(tree.add(second).height).toBe(2)
  })

  test('without proof of work', () => {
    const tree = treeOf()
    const header = mineAfter(tree, tree.best)
    for (let nonce = 0; nonce < 64; nonce++) {
      const nonceOffset = 76
      header[nonceOffset] = nonce
      // With this target, only the hash's most significant byte matters.
      const isWork = Number.parseInt(headerHash(header).slice(0, 2), 16) < 0x80
      expect(problemOf(() => treeOf().add(header))?.code).toBe(isWork ? undefined : 'no-proof-of-work')
    }
  })

  test('with the wrong target', () => {
    const slightlyHarder = 0x207ffffe
    const easier = 0x2100ffff
    const regtest = networks.find(({ name }) => name === 'regtest')

    expect(tryToExtend(treeOf(), { bits: slightlyHarder })).toBe('wrong-target')
    expect(tryToExtend(treeOf(regtest), { bits: slightlyHarder })).toBe('wrong-target')
    expect(tryToExtend(treeOf(), { bits: easier })).toBe('wrong-target')
  })

  test('pitfall M7: unless it is later than the median of the 11 before it', () => {
    const tree = treeOf()
    expect(tryToExtend(tree, { time: tree.start.time })).toBe('too-early')

    extend(tree, 11, 1)
    // The timestamps are out of order, so their median, 100 + 55, is not that of the middle block.
    for (const after of [50, 10, 90, 20, 80, 30, 70, 40, 60, 55, 65])
      tree.add(mineAfter(tree, tree.best, { time: tree.start.time + 100 + after }))

    expect(tryToExtend(tree, { time: tree.start.time + 155 })).toBe('too-early')
    expect(tryToExtend(tree, { time: tree.start.time + 156 })).toBeUndefined()
  })

  test("pitfall M7: if it is more than two hours ahead of the caller's clock", () => {
    const tree = treeOf()
    expect(tryToExtend(tree, { time: now + 7201 })).toBe('in-the-future')
    expect(tryToExtend(tree, { time: now + 7200 })).toBeUndefined()
  })

  test('with a version that a soft fork has retired', () => {
    const tree = treeOf()
    extend(tree, 98)

    // Version 2 is required from height 100. The first header below has height 99, and is added.
    expect(tryToExtend(tree, { version: 1 })).toBeUndefined()
    expect(tryToExtend(tree, { version: 1 })).toBe('old-version')
    expect(tryToExtend(tree, { version: 0x2000_0000 })).toBeUndefined()
    expect(tryToExtend(tree, { version: -1 })).toBe('old-version')
  })
})

describe('pitfall M2: the best chain', () => {
  test('has the most work, and the first one seen wins a tie', () => {
    const tree = treeOf()
    const common = extend(tree, 2)
    const first = extend(tree, 2)
    // The other interval only makes these headers differ from those of the first branch.
    const second = extend(tree, 2, 601, common)

    expect(second.work).toBe(first.work)
    expect(tree.best).toBe(first)
    expect(tree.isOnBestChain(second)).toBe(false)

    const longer = extend(tree, 1, 600, second)
    expect(tree.best).toBe(longer)
    expect([common, second, first].map((header) => tree.isOnBestChain(header))).toEqual([true, true, false])
  })

  test('is not changed by duplicate headers', () => {
    const tree = treeOf()
    const headers: Uint8Array[] = []
    for (let i = 0; i < 3; i++) {
      const header = mineAfter(tree, tree.best)
      headers.push(header)
      tree.add(header)
    }
    const { best } = tree

    expect(tree.add(writeHeader(easy.genesis))).toBe(tree.start)
    expect(headers.map((header) => tree.add(header).height)).toEqual([1, 2, 3])
    expect([tree.best, tree.size]).toEqual([best, 4])
    expect(tree.find(tree.hashOf(best))).toBe(best)
  })
})

describe('a new difficulty period', () => {
  test('pitfall M5: derives its target from the 2015 intervals of the previous period', () => {
    const tree = treeOf()
    extend(tree, 2015, 300)

    // The period took 2015 · 300 s instead of 2016 · 600 s, so the target is 0x7fffff · 2015 / 4032.
    expect(requiredBits(easy, tree.best, tree.best.time + 300)).toBe(0x203ff7de)
    expect(tryToExtend(tree, { bits: 0x207fffff })).toBe('wrong-target')
    const { work } = tree.best
    // Each block now takes twice as many hashes.
    expect(extend(tree, 1).work - work).toBe(4n)
  })

  test('pitfall M6: derives its target from the blocks of its own branch', () => {
    // The best chain has already begun its second period. Two other branches leave it at height 2000, and each reaches
    // the end of the first period, at height 2015.
    const tree = treeOf()
    const common = extend(tree, 2000)
    extend(tree, 20)

    const fast = extend(tree, 15, 1, common)
    const slow = extend(tree, 15, 100_000, common)

    const fastBits = requiredBits(easy, fast, fast.time + 600)
    const slowBits = requiredBits(easy, slow, slow.time + 600) ?? 0
    expect(fastBits).toBeLessThan(slowBits)
    expect(tryToExtend(tree, { bits: slowBits }, fast)).toBe('wrong-target')
    expect(tryToExtend(tree, {}, fast)).toBeUndefined()
  })

  test('pitfall M5: with BIP 94 begins at most ten minutes before the last one ended', () => {
    // BIP 94 is the fix for the time warp attack. The first period's last block is dated far ahead, so that the two
    // headers below are still later than the median time.
    const tree = treeOf({ ...easy, bip94: true })
    extend(tree, 2014)
    const last = tree.add(mineAfter(tree, tree.best, { time: tree.best.time + 5000 }))

    expect(tryToExtend(tree, { time: last.time - 601 })).toBe('too-early')
    expect(tryToExtend(tree, { time: last.time - 600 })).toBeUndefined()

    // On mainnet, a header may follow its parent by as little as a second.
    expect(tryToExtend(treeOf(), { time: easy.genesis.time + 1 })).toBeUndefined()
  })

  test('BIP 94 counts periods from genesis, and does not apply if heights are unknown', () => {
    const network = { ...easy, bip94: true }
    const whole = treeOf(network)
    const headers = Array.from({ length: 2017 }, (_, i) => {
      // The last header, at height 2017, goes back in time further than BIP 94 allows at the start of a period. It
      // starts none, but a tree that counted periods from its own first header, at height 1, would believe so.
      const header = mineAfter(whole, whole.best, { time: whole.best.time + (i === 2016 ? -601 : 600) })
      whole.add(header)
      return header
    })
    const header = present(headers[0], 'there are headers')

    for (const start of [{ header }, { header, height: 1 }]) {
      const tree = new HeaderTree({ network, now: whole.best.time, start })
      for (const later of headers) tree.add(later)
      expect(tree.size).toBe(2017)
    }
  })

  test('on testnets, only a block after a 20-minute gap has minimum difficulty', () => {
    const network = { ...easy, easyAfterPause: true }
    const tree = treeOf(network)
    extend(tree, 2016, 300)
    const usual = tree.best.bits
    expect(usual).toBe(0x203ff7de)

    expect(extend(tree, 1, 1201).bits).toBe(network.limit)
    expect(extend(tree, 1, 1200).bits).toBe(usual)

    // Go on to the end of the second period, whose last block has minimum difficulty.
    extend(tree, 2012, 300)
    expect(extend(tree, 1, 1201).bits).toBe(network.limit)
    // testnet3 retargets from the minimum-difficulty block, and testnet4 from the period's first block.
    expect(requiredBits(network, tree.best, tree.best.time + 1)).toBeGreaterThan(
      requiredBits({ ...network, bip94: true }, tree.best, tree.best.time + 1) ?? 0,
    )
  })
})

describe('a tree that begins with a later header', () => {
  const whole = treeOf()
  const headers = Array.from({ length: 2040 }, () => {
    const header = mineAfter(whole, whole.best, { time: whole.best.time + 300 })
    whole.add(header)
    return header
  })

  test.each([{ height: 1990 }, { height: undefined }])(
    'accepts valid headers when the start height is $height',
    ({ height }) => {
      const header = present(headers[1989], 'there is a header at height 1990')
      const rest = headers.slice(1990)
      const start = height === undefined ? { header } : { header, height }

      const tree = new HeaderTree({ network: easy, now, start })
      for (const later of rest) tree.add(later)

      expect(tree.best).toMatchObject({ height: (height ?? 0) + 50, bits: whole.best.bits })
      expect([tree.fromGenesis, tree.heightsKnown]).toEqual([false, height !== undefined])
    },
  )

  test('checks targets whenever it has the blocks that determine them', () => {
    const header = present(headers[0], 'there are headers')
    const tree = new HeaderTree({ network: easy, now, start: { header, height: 1 } })
    expect(tryToExtend(tree, { bits: 0x207ffffe })).toBe('wrong-target')
  })
})
