import { describe, expect, test } from 'vitest'
import {
  bitcoinCoreFile,
  blocks,
  framed,
  headerFile,
  headers,
  joined,
  now,
  paymentAtHeight4,
  readFiles,
  regtest,
} from '../../../test/fixtures/bitcoin/regtest-files.ts'
import { deobfuscate } from './block-file.ts'
import { ChainReader } from './chain-reader.ts'
import { readHeader } from './header.ts'

// Goal: `ChainReader` detects every supported file format. Method: the eight `blocks` at the heights 1 to 8, or their
// `headers`, in each format. Bitcoin Core stores blocks `framed`: each after the network's magic bytes and its length.
// The reader's `tree` is the chain that it has read, and `waitingBlocks` counts the blocks that are not linked to it.

describe('a file is recognized', () => {
  test.each([
    { form: 'headers', file: joined(...headers) },
    { form: 'blocks', file: joined(...blocks) },
    { form: 'framed blocks', file: bitcoinCoreFile },
    { form: 'framed blocks and preallocated space', file: joined(bitcoinCoreFile, new Uint8Array(1000)) },
  ])('with $form', ({ form, file }) => {
    const { time } = readHeader(headerFile(8))

    const reader = readFiles(file)

    expect(reader.tree).toMatchObject({ network: { name: 'regtest' }, fromGenesis: true, best: { height: 8, time } })
    expect(reader.waitingBlocks).toBe(0)
    expect(reader.hasBlocks).toBe(form !== 'headers')
    expect(reader.blockOf(paymentAtHeight4)?.height).toBe(reader.hasBlocks ? 4 : undefined)
  })

  test('with empty header slots, which determine the heights', () => {
    // A header file may have one slot for each height from 0 on, with zeros where a header is missing.
    const withGaps = headerFile('empty', 1, 2, 3, 'empty', 'empty', 6, 7, 8)
    const reader = new ChainReader({ now, network: regtest })

    reader.read(withGaps, 'headers')

    expect(reader.tree).toMatchObject({ fromGenesis: false, heightsKnown: true, best: { height: 8 } })
    // The gap divides the chain into two segments. The first starts at the genesis block, which every reader knows.
    expect(reader.segments).toMatchObject([
      { start: { height: 0 }, best: { height: 3 } },
      { start: { height: 6 }, best: { height: 8 } },
    ])
  })

  test('with trailing empty slots', () => {
    const reader = readFiles(joined(...headers, headerFile('empty', 'empty')))

    expect(reader.tree?.best.height).toBe(8)
  })

  test('with only preallocated space', () => {
    const reader = readFiles(bitcoinCoreFile, new Uint8Array(1024))

    expect(reader.tree?.best.height).toBe(8)
  })
})

// Bitcoin Core obfuscates its files by XOR with a key, but leaves zeros in the space that it has preallocated.
describe('an obfuscated file', () => {
  test('is recognized after deobfuscation', () => {
    const key = Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8)
    const file = bitcoinCoreFile.slice()

    // The operation is its own inverse, so the first call obfuscates the file.
    deobfuscate(file, key)
    expect(() => readFiles(file)).toThrow(/neither 80-byte headers .* xor\.dat/)

    deobfuscate(file, key)
    expect(readFiles(file).tree?.best.height).toBe(8)
  })

  test.each([0, 3, 5, 64])('may have %d preallocated bytes between blocks that begin with zeros too', (gapBytes) => {
    // This key begins like regtest's magic bytes, so the XOR can turn the start of a frame into zeros.
    const key = Uint8Array.of(0xfa, 0xbf, 0xb5, 1, 0xfa, 0xfa, 0xfa, 0xfa)
    const file = joined(...blocks.flatMap((block) => [framed(block), new Uint8Array(gapBytes)]))

    // Obfuscate the framed blocks, but not the space between them.
    let start = 0
    for (const block of blocks) {
      const end = start + framed(block).length
      for (let at = start; at < end; at++) file[at] = (file[at] ?? 0) ^ (key[at % key.length] ?? 0)
      start = end + gapBytes
    }

    deobfuscate(file, key)

    expect(readFiles(file).tree?.best.height).toBe(8)
  })
})
