import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { deobfuscate } from 'synod/internal/chain/bitcoin'
import { describe, expect, test } from 'vitest'
import {
  chainVerify,
  header,
  payment,
  paymentId,
  paymentProofFile,
  secondBlock,
  threeHeadersFile,
} from '../../../test/fixtures/study/regtest-chain.ts'
import { fileWith } from '../../../test/fixtures/study/temporary-path.ts'

// `synod chain verify` finds a payment in the files that Bitcoin's tools write, and says what those files cannot prove.
// The chain has a few blocks of regtest, Bitcoin's test network. The payment is the only transaction of block 2.

describe('a payment', () => {
  test('is proven if the raw transaction is given', async () => {
    const transaction = fileWith('payment', payment.toString('hex'))

    const { code, stdout } = await chainVerify(
      threeHeadersFile(),
      '--proof',
      paymentProofFile(),
      '--transaction',
      transaction,
    )

    const chainIsValid = "3 blocks after regtest's genesis, to 2011-02-02 23:46:42 UTC: valid\n"
    const shortId = `${paymentId.slice(0, 8)}…${paymentId.slice(-4)}`
    // Blocks 2 and 3 confirm the payment, and each regtest block takes two hashes of work.
    expect(stdout).toBe(`${chainIsValid}${shortId} is in block 2, with 2 confirmations and 2^2.0 hashes of work\n`)
    expect(code).toBe(0)
  })

  test('could be an inner node of the Merkle tree if only its ID is given', async () => {
    const { code, stdout } = await chainVerify(
      threeHeadersFile(),
      '--proof',
      paymentProofFile(),
      '--transaction',
      paymentId,
    )

    expect(code).toBe(0)
    expect(stdout).toMatch(/\nNot proven: that this is a transaction.*--transaction FILE\.\n$/)
  })

  test('is reported as JSON, with what is not proven', async () => {
    const { stdout } = await chainVerify(threeHeadersFile(), '--proof', paymentProofFile(), '--json')

    expect(JSON.parse(stdout)).toMatchObject({
      network: 'regtest',
      blocks: 3,
      transactions: [{ id: paymentId, block: { height: 2 }, depth: 2, work: '4', notProven: ['inner-node'] }],
    })
  })

  test('is found in an obfuscated block file, using the xor.dat beside it', async () => {
    // Bitcoin Core stores each block after the network's magic number and the block's length.
    const regtestMagic = Buffer.from('fabfb5da', 'hex')
    const length = Buffer.alloc(4)
    length.writeUInt32LE(secondBlock.length)
    const stored = Buffer.concat([regtestMagic, length, secondBlock])
    // XOR is its own inverse, so this obfuscates the bytes.
    const key = Buffer.from('0102030405060708', 'hex')
    deobfuscate(stored, key)
    // Like a real block file, this one ends with unused space.
    const path = fileWith('blk00000.dat', Buffer.concat([stored, Buffer.alloc(100)]))

    const withoutKey = await chainVerify(path, '--transaction', paymentId)
    writeFileSync(join(dirname(path), 'xor.dat'), key)
    const withKey = await chainVerify(path, '--transaction', paymentId)

    expect(withoutKey).toMatchObject({ code: 2, stderr: expect.stringContaining('xor.dat') as string })
    expect(withKey.code).toBe(0)
    expect(withKey.stdout).toMatch(/^1 block, to .*: valid\nNot linked to regtest's genesis block/)
  })
})

describe('files with gaps', () => {
  // Electrum's file has one header for each height from 0, and zeros in place of those that it has not downloaded.
  const gap = Buffer.alloc(80)

  test('prove a payment before a gap, and name the gap', async () => {
    const path = fileWith('electrum', Buffer.concat([gap, gap, header.second, gap, header.fourth]))

    const { code, stdout } = await chainVerify(path, '--network', 'regtest', '--proof', paymentProofFile())

    expect(code).toBe(0)
    expect(stdout).toMatch(
      /lack heights 0 to 1, 3\.\n.* is in block 2, with 1 confirmation .*\nThat block is among those checked separately/,
    )
  })

  test('name the gap that may hold the block of a proof', async () => {
    const path = fileWith('electrum', Buffer.concat([gap, header.first, gap, header.third]))

    const { stderr } = await chainVerify(path, '--proof', paymentProofFile())

    expect(stderr).toContain('It may be in a gap: the files lack heights 2\n')
  })

  test('do not report a payment as absent if its block is not linked to the chain', async () => {
    const withoutBlock1 = [fileWith('genesis', header.genesis), fileWith('block', secondBlock)]

    const { code, stderr } = await chainVerify(...withoutBlock1, '--transaction', paymentId)

    expect(stderr).toMatch(
      /is in block \w+, which is not linked to the chain from genesis: add the file with the parent/,
    )
    expect(code).toBe(2)
  })

  test('do not report a payment as absent if only headers were searched', async () => {
    const onlyFullBlock = fileWith('block', secondBlock)
    const unknownId = '0'.repeat(64)

    const { stderr } = await chainVerify(threeHeadersFile(), onlyFullBlock, '--transaction', unknownId)

    expect(stderr).toContain('is in none of the full blocks, and headers do not contain transactions')
  })
})
