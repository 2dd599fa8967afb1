import { describe, expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { mineAfter } from '../../lab/chains/mined-headers.ts'
import { blockBytes, sampleCoinbase, sampleTransaction } from '../../../test/fixtures/bitcoin/sample-blocks.ts'
import { deobfuscate } from './block-file.ts'
import { ChainReader } from './chain-reader.ts'
import { HeaderTree } from './header-tree.ts'
import { merkleRoot } from './merkle-tree.ts'
import { mainnet, networks } from './networks.ts'
import { parseTransaction } from './transaction.ts'

// Goal: every supported file format is detected, and corruption is reported with its location. Method: eight blocks
// mined for regtest, which is Bitcoin's network for tests. `blocks[i]` has height i + 1.
//
// The files may hold several unconnected pieces of the chain, called `segments`. The reader's `tree` is the main
// segment, and `waitingBlocks` counts the blocks that are not connected to it.

const regtest = networks.find(({ name }) => name === 'regtest') ?? mainnet
const now = 2_000_000_000
const mined = new HeaderTree({ network: regtest, now })
const blocks = Array.from({ length: 8 }, (_, i) => {
  // A coinbase must begin with its block's height. The opcode 0x51 stands for 1, 0x52 for 2, and so on.
  const transactions = [sampleCoinbase([0x51 + i]), sampleTransaction(i)]
  const { root } = merkleRoot(transactions.map((transaction) => parseTransaction(transaction).id))
  const header = mineAfter(mined, mined.best, { merkleRoot: root })
  mined.add(header)
  return blockBytes(header, transactions)
})
/** A block begins with its header, which has 80 bytes. */
const headers = blocks.map((block) => block.subarray(0, 80))
/** The ID of a transaction in the block at height 4. */
const payment = parseTransaction(sampleTransaction(3)).id

function joined(...parts: readonly (Uint8Array | readonly number[])[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts.map((part) => Uint8Array.from(part))))
}

/** A block as Bitcoin Core stores it: after regtest's magic bytes, and its length. */
function framed(block: Uint8Array): Uint8Array {
  return joined([0xfa, 0xbf, 0xb5, 0xda, block.length & 0xff, block.length >> 8, 0, 0], block)
}

function read(...files: readonly Uint8Array[]): ChainReader {
  const reader = new ChainReader({ now, transactions: [payment] })
  for (const [i, file] of files.entries()) reader.read(file, `file ${i + 1}`)
  return reader
}

/** The block `blocks[i]`, as Bitcoin Core stores it. */
function framedAt(i: number): Uint8Array {
  return framed(present(blocks[i], 'there are eight blocks'))
}

/** A file with all eight blocks, as Bitcoin Core stores them. */
const stored = joined(...blocks.map(framed))

describe('a file is recognized', () => {
  test.each([
    { form: 'headers', file: joined(...headers) },
    { form: 'blocks', file: joined(...blocks) },
    { form: 'framed blocks', file: stored },
    { form: 'framed blocks and preallocated space', file: joined(stored, new Uint8Array(1000)) },
  ])('with $form', ({ form, file }) => {
    const reader = read(file)

    const { tree, hasBlocks, waitingBlocks } = reader
    expect(tree?.best).toMatchObject({ height: 8, time: mined.best.time })
    expect([tree?.network.name, tree?.fromGenesis, waitingBlocks]).toEqual(['regtest', true, 0])
    expect(hasBlocks).toBe(form !== 'headers')
    expect(reader.blockOf(payment)?.height).toBe(hasBlocks ? 4 : undefined)
  })

  test('with empty header slots, which determine the heights', () => {
    // A header file may have one slot of 80 bytes for each height, with zeros where a header is missing. This one lacks
    // the heights 0, 4 and 5.
    const withGaps = joined(new Uint8Array(80), ...headers.slice(0, 3), new Uint8Array(80 * 2), ...headers.slice(5))
    const reader = new ChainReader({ now, network: regtest })

    reader.read(withGaps, 'headers')

    expect(reader.tree).toMatchObject({ fromGenesis: false, heightsKnown: true, best: { height: 8 } })
    expect(reader.segments.map(({ start, best }) => [start.height, best.height])).toEqual([
      [0, 3],
      [6, 8],
    ])
  })

  test('with trailing empty slots, or with only preallocated space', () => {
    expect(read(joined(...headers, new Uint8Array(160))).tree?.best.height).toBe(8)
    expect(read(stored, new Uint8Array(1024)).tree?.best.height).toBe(8)
  })

  test('with reserved space that is not obfuscated, even if obfuscated blocks begin with zeros', () => {
    // Bitcoin Core obfuscates its files by XOR with a key, but leaves zeros in the space that it has preallocated
    // (reserved). This key begins like the magic bytes, so an obfuscated block can begin with zeros too.
    const key = Uint8Array.of(0xfa, 0xbf, 0xb5, 1, 0xfa, 0xfa, 0xfa, 0xfa)
    for (const reservedBytes of [0, 3, 5, 64]) {
      const file = joined(...blocks.flatMap((block) => [framed(block), new Uint8Array(reservedBytes)]))

      // Obfuscate the framed blocks, but not the space between them.
      let start = 0
      for (const block of blocks) {
        const end = start + framed(block).length
        for (let at = start; at < end; at++) file[at] = (file[at] ?? 0) ^ (key[at % 8] ?? 0)
        start = end + reservedBytes
      }

      deobfuscate(file, key)

      expect(read(file).tree?.best.height).toBe(8)
    }
  })

  test('after deobfuscation', () => {
    const key = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8)
    const file = stored.slice()

    // The operation is its own inverse, so the first call obfuscates the file.
    deobfuscate(file, key)
    expect(() => read(file)).toThrow(/neither 80-byte headers .* xor\.dat/)

    deobfuscate(file, key)
    expect(read(file).tree?.best.height).toBe(8)
  })
})

test('a file from the wrong network is rejected', () => {
  for (const file of [stored, joined(...headers)])
    expect(() => new ChainReader({ now, network: mainnet }).read(file, 'file')).toThrow(
      'contains regtest blocks, but the network is mainnet',
    )
})

describe('blocks may arrive', () => {
  test('in any order, and twice', () => {
    const order = [0, 7, 3, 2, 5, 1, 6, 4, 2].map(framedAt)
    const reader = read(joined(...order.slice(0, 4)), joined(...order.slice(4)))

    expect([reader.tree?.best.height, reader.waitingBlocks]).toEqual([8, 0])
    expect(reader.blockOf(payment)?.height).toBe(4)
  })

  // `order` has indexes into `blocks`. `startHeight` is where the resulting segment starts: at the genesis block, or at
  // the oldest block that was read if the first ones are missing.
  test.each([
    { order: [7, 6, 5, 4, 3, 2, 1, 0], startHeight: 0 },
    { order: [4, 0, 7, 3, 2, 5, 1, 6], startHeight: 0 },
    { order: [5, 7, 3, 3, 2, 6, 4], startHeight: 3 },
  ])('before their ancestors, in one file or many: $order', ({ order, startHeight }) => {
    const files = order.map(framedAt)
    const heightOfFirstRead = (order[0] ?? 0) + 1

    for (const parts of [files, [joined(...files)]]) {
      const reader = new ChainReader({ now, transactions: [payment], height: heightOfFirstRead })
      for (const part of parts) reader.read(part, 'file')
      expect(reader.segments).toMatchObject([{ start: { height: startHeight }, best: { height: 8 } }])
      expect([reader.blockOf(payment)?.height, reader.waitingBlocks]).toEqual([4, 0])
    }
  })

  test('before the headers that link them', () => {
    const reader = read(framedAt(3), joined(...headers))
    expect([reader.blockOf(payment)?.height, reader.segments.length]).toEqual([4, 1])
  })

  test('without their parents, and are then excluded from the main segment', () => {
    const reader = read(joined(...blocks.filter((_, i) => i !== 3).map(framed)))
    expect([reader.tree?.best.height, reader.waitingBlocks]).toEqual([3, 4])
    expect(reader.blockOf(payment)).toBeUndefined()
  })
})

describe('corruption is reported with its location', () => {
  // Change a byte in the last transaction of the last block.
  const changed = stored.slice()
  changed[changed.length - 20] = 0x77

  test.each([
    { what: 'an empty file', file: new Uint8Array(), message: 'file 1: 0 bytes are neither' },
    {
      what: 'a missing header',
      file: joined(...headers.filter((_, i) => i !== 2)),
      message: 'file 1: block 3, at offset 160',
    },
    {
      what: 'a missing header before a gap',
      file: joined(...headers.slice(0, 1), ...headers.slice(2, 4), new Uint8Array(80), ...headers.slice(5)),
      message: 'file 1: block 2, at offset 80',
    },
    {
      what: 'a truncated block',
      file: stored.subarray(0, -1),
      message: /^file 1: the block at offset \d+ is truncated/,
    },
    {
      what: 'bytes between blocks',
      file: joined(stored, [1, 2, 3, 4, 5]),
      message: /^file 1: expected a regtest block/,
    },
    {
      what: 'a changed transaction',
      file: changed,
      message: /^file 1: block 8, at offset \d+: its transactions have the/,
    },
  ])('$what', ({ file, message }) => {
    expect(() => read(file)).toThrow(message)
  })

  test('a coinbase with the wrong height', () => {
    const tree = new HeaderTree({ network: regtest, now })
    // The first block claims the height 2.
    const coinbase = sampleCoinbase([0x52])
    const header = mineAfter(tree, tree.best, { merkleRoot: parseTransaction(coinbase).id })
    expect(() => read(blockBytes(header, [coinbase]))).toThrow('its coinbase does not begin with its height 1')
  })
})
