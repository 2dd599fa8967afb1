import { describe, expect, test } from 'vitest'
import { mineAfter } from '../../lab/chains/mined-headers.ts'
import {
  bitcoinCoreFile,
  headerFile,
  headers,
  joined,
  now,
  readFiles,
  regtest,
} from '../../../test/fixtures/bitcoin/regtest-files.ts'
import { blockBytes, sampleCoinbase } from '../../../test/fixtures/bitcoin/sample-blocks.ts'
import { ChainReader } from './chain-reader.ts'
import { HeaderTree } from './header-tree.ts'
import { mainnet } from './networks.ts'
import { parseTransaction } from './transaction.ts'

// Goal: `ChainReader` rejects a foreign or corrupt file, and says where the corruption is. Method: damaged copies of a
// chain with eight blocks. `headerFile` takes the height of the header in each 80-byte slot.

test('a file from the wrong network is rejected', () => {
  for (const file of [bitcoinCoreFile, joined(...headers)])
    expect(() => new ChainReader({ now, network: mainnet }).read(file, 'file')).toThrow(
      'contains regtest blocks, but the network is mainnet',
    )
})

describe('corruption is reported with its location', () => {
  // Change a byte in the last transaction of the last block.
  const changed = bitcoinCoreFile.slice()
  changed[changed.length - 20] = 0x77

  test.each([
    { what: 'an empty file', file: new Uint8Array(), message: 'file 1: 0 bytes are neither' },
    {
      what: 'a missing header',
      file: headerFile(1, 2, 4, 5, 6, 7, 8),
      message: 'file 1: block 3, at offset 160',
    },
    {
      what: 'a missing header before a gap',
      file: headerFile(1, 3, 4, 'empty', 6, 7, 8),
      message: 'file 1: block 2, at offset 80',
    },
    {
      what: 'a truncated block',
      file: bitcoinCoreFile.subarray(0, -1),
      message: /^file 1: the block at offset \d+ is truncated/,
    },
    {
      what: 'bytes between blocks',
      file: joined(bitcoinCoreFile, [1, 2, 3, 4, 5]),
      message: /^file 1: expected a regtest block/,
    },
    {
      what: 'a changed transaction',
      file: changed,
      message: /^file 1: block 8, at offset \d+: its transactions have the/,
    },
  ])('$what', ({ file, message }) => {
    expect(() => readFiles(file)).toThrow(message)
  })

  test('a coinbase with the wrong height', () => {
    const tree = new HeaderTree({ network: regtest, now })
    // A block's first transaction (the coinbase) must begin with the block's height. This one claims 2 instead of 1.
    const opcodeFor2 = 0x52
    const coinbase = sampleCoinbase([opcodeFor2])
    const header = mineAfter(tree, tree.best, { merkleRoot: parseTransaction(coinbase).id })
    expect(() => readFiles(blockBytes(header, [coinbase]))).toThrow('its coinbase does not begin with its height 1')
  })
})
