import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, inject, test } from 'vitest'
import { present } from '../../core/index.ts'
import { hashOfText, isAtMost } from '../double-sha256.ts'
import { bitsOf, nextTarget, targetOf, workOf } from '../target.ts'
import { ChainReader, headerBytes, headerHash, mainnet, networks, openQuestions } from './index.ts'
import { readHeader, readProof, writeHeader } from './index.ts'

// Goal: results on Bitcoin's real chain match those of other implementations exactly. Method: btcd's first 255 blocks
// and test fork, bcoin's proof for block 300025, and bitcoinj's checkpoints, which give a header and the cumulative
// work for each of 436 difficulty periods.

const folder = join(inject('published')['bitcoin'] ?? '', 'bitcoin')

function read(...path: string[]): Buffer {
  return readFileSync(join(folder, ...path))
}

interface Facts {
  readonly genesis: readonly { readonly network: string; readonly hash: string }[]
  readonly retarget: readonly { bits: string; firstTime: number; lastTime: number; next: string; note: string }[]
  readonly compactBits: readonly { readonly bits: string; readonly target: string; readonly work: string }[]
  readonly merkleBlock300025: { block: string; transactions: number; matched: { index: number; id: string }[] }
  readonly reorg: Readonly<Record<'mainTip' | 'tipAfter3A' | 'tipAfter4A' | 'tipAfter5A', string>>
  readonly blocks1to255: { first: string; last: string; withMoreThanOneTransaction: number[] }
}

const facts = JSON.parse(read('facts.json').toString()) as Facts
const now = Date.now() / 1000

/** Decodes a target from the compact form that a header's `bits` have. */
function decodeTarget(bits: number): bigint {
  return present(targetOf(bits), 'published targets are valid')
}

/** Reads btcd's files in order, and returns the hash of the best block after each. */
function tips(...files: string[]): string[] {
  const reader = new ChainReader({ now })
  return files.map((file) => {
    reader.read(read('btcd', file), file)
    return reader.tree?.hashOf(reader.tree.best) ?? ''
  })
}

test('each network has the published genesis hash', () => {
  const published = facts.genesis.map(({ network, hash }) => [network.replace(/^main$/, 'mainnet'), hash])

  const computed = networks.map(({ name, genesis }) => [name, headerHash(writeHeader(genesis))])

  expect(computed).toEqual(expect.arrayContaining(published))
})

describe('targets', () => {
  test.each(facts.compactBits)('$bits gives the published target and work', ({ bits, target, work }) => {
    expect(targetOf(Number(bits))).toBe(BigInt(target))
    expect(workOf(BigInt(target))).toBe(BigInt(work))
  })

  test.each(facts.retarget)('$bits is followed by $next ($note)', ({ bits, firstTime, lastTime, next }) => {
    const target = decodeTarget(Number(bits))
    const limit = decodeTarget(mainnet.limit)
    const twoWeeksInSeconds = 1_209_600
    const period = { target, elapsed: lastTime - firstTime, timespan: twoWeeksInSeconds, limit }

    expect(bitsOf(nextTarget(period))).toBe(Number(next))
  })
})

describe('blocks', () => {
  test('1 to 255 are valid', () => {
    expect(tips('blocks-1-255.dat')).toEqual([facts.blocks1to255.last])
  })

  test('the first 11 headers, read from hexadecimal, are valid', () => {
    const reader = new ChainReader({ now })
    const digits = read('btcd', 'blockheaders-mainnet-1-11.txt').toString().replaceAll(/\s/g, '')

    reader.read(Buffer.from(digits, 'hex'), 'headers')

    expect(reader.tree?.best.height).toBe(11)
    expect(reader.tree?.find(facts.blocks1to255.first)?.height).toBe(1)
  })

  test('a fork wins once it has more work', () => {
    const { mainTip, tipAfter3A, tipAfter4A, tipAfter5A } = facts.reorg
    const expected = [mainTip, tipAfter3A, tipAfter4A, tipAfter5A]
    expect(tips('blk_0_to_4.dat', 'blk_3A.dat', 'blk_4A.dat', 'blk_5A.dat')).toEqual(expected)
  })
})

test('the proof for block 300025 proves its transactions, but not the depth of the tree', () => {
  const { block, transactions, matched } = facts.merkleBlock300025

  const proof = readProof(read('bcoin', 'merkle300025.raw'))

  expect(headerHash(proof.header)).toBe(block)
  expect(proof).toMatchObject({ transactions, proven: matched })

  // Bitcoin hashes transactions and the tree's inner nodes alike, so even a valid proof can mislead in two ways.
  // `openQuestions` lists those that it cannot rule out:
  // - The "transaction" may be an inner node. Those have 64 bytes, so any other size rules that out.
  // - The tree may be shallower than claimed (`depth`). Only a proof that includes the block's first transaction rules
  //   that out, and this proof does not include it.
  const anySizeBut64 = 250
  expect(openQuestions(proof, { id: matched[0]?.id ?? '', size: anySizeBut64 })).toEqual(['depth'])
})

/** A checkpoint is a line of base64, with 12 bytes of cumulative work, 4 bytes of height, and a header. */
function parseCheckpoint(line: string): { work: bigint; height: number; header: Uint8Array } {
  const bytes = Buffer.from(line, 'base64')
  const heightOffset = 12
  const headerOffset = heightOffset + 4
  return {
    work: BigInt(`0x${bytes.toString('hex', 0, heightOffset)}`),
    height: bytes.readUInt32BE(heightOffset),
    header: bytes.subarray(headerOffset),
  }
}

test('each of 436 checkpoints has a valid proof of work, and the exact cumulative work', () => {
  const text = read('bitcoinj', 'org.bitcoin.production.checkpoints.txt').toString()
  const [_format, _signatureCount, checkpointCount, ...lines] = text.trim().split('\n')
  expect(Number(checkpointCount)).toBe(436)
  expect(lines).toHaveLength(436)

  // The 2016 blocks before the first checkpoint all have the genesis block's target.
  const genesisWork = workOf(decodeTarget(mainnet.genesis.bits))
  let previous = { height: 0, work: genesisWork, workPerBlock: genesisWork }
  for (const { work, height, header } of lines.map(parseCheckpoint)) {
    expect(header).toHaveLength(headerBytes)
    const target = decodeTarget(readHeader(header).bits)
    // A valid proof of work is a hash that is at most the target. `hashOfText` parses 64 hexadecimal digits.
    const targetAsHash = hashOfText(target.toString(16).padStart(64, '0'))
    expect(isAtMost(hashOfText(headerHash(header)), targetAsHash)).toBe(true)

    // Each checkpoint starts a difficulty period, so the blocks in between have the previous checkpoint's target.
    const blocksBetween = BigInt(height - previous.height - 1)
    const computed = previous.work + blocksBetween * previous.workPerBlock + workOf(target)
    expect(computed, `work at height ${height}`).toBe(work)
    previous = { height, work, workPerBlock: workOf(target) }
  }
})
