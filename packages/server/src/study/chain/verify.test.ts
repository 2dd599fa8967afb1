import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { deobfuscate, HeaderTree, mainnet, networks, parseTransaction, writeHeader } from 'synod/internal/chain/bitcoin'
import { mineAfter } from 'synod/internal/lab'
import { afterAll, describe, expect, test } from 'vitest'
import { runHere } from '../../../test/fixtures/processes.ts'

// Goal: `synod chain verify` finds a payment in the files that Bitcoin's tools write, and explains invalid files.
// Method: the command itself, on a few blocks of regtest, Bitcoin's test network, that are mined here. It exits with 1
// for an invalid chain or a missing payment, and with 2 for input that it cannot use.

const folder = mkdtempSync(join(tmpdir(), 'synod-chain-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** Writes a file, and returns its path. */
function file(name: string, content: string | Uint8Array): string {
  const path = join(folder, name)
  writeFileSync(path, content)
  return path
}

/** The only transaction of the block at height 2: a minimal raw transaction, with one input and one output. */
const payment = Buffer.from(
  `0100000001${'00'.repeat(32)}ffffffff0152ffffffff0101000000000000000151${'00'.repeat(4)}`,
  'hex',
)
const { id } = parseTransaction(payment)

// Mine four headers. The second has the payment's ID as its Merkle root, as in a block with one transaction. `now` is
// a Unix time in 2033, so that no header is in the future.
const tree = new HeaderTree({ network: networks.find(({ name }) => name === 'regtest') ?? mainnet, now: 2e9 })
const [first, second, third, fourth] = [{}, { merkleRoot: id }, {}, {}].map((changes) => {
  const header = Buffer.from(mineAfter(tree, tree.best, changes))
  tree.add(header)
  return header
}) as [Buffer, Buffer, Buffer, Buffer]

const headers = file('headers.dat', Buffer.concat([first, second, third]))

// A proof is the header, the number of transactions (1, in four bytes), the list of hashes (a count of 1, and the ID in
// reversed byte order), and the list of flag bytes (a count of 1, and the flag for a match).
const idBytes = Buffer.from(id, 'hex').toReversed()
const proofBytes = Buffer.concat([second, Buffer.from([1, 0, 0, 0, 1]), idBytes, Buffer.from([1, 1])])
const proof = file('proof', `${proofBytes.toString('hex')}\n`)

/** The full block at height 2: its header, the number of transactions, and the payment. */
const secondBlock = Buffer.concat([second, Buffer.of(1), payment])

async function verify(...args: string[]): Promise<{ code: number | null; stdout: string; stderr: string }> {
  return runHere(['chain', 'verify', ...args])
}

describe('a payment', () => {
  // Blocks 2 and 3 confirm the payment, and each regtest block takes two hashes of work.
  const found = `${id.slice(0, 8)}…${id.slice(-4)} is in block 2, with 2 confirmations and 2^2.0 hashes of work\n`
  const valid = "3 blocks after regtest's genesis, to 2011-02-02 23:46:42 UTC: valid\n"

  test('is proven if the raw transaction is given', async () => {
    const transaction = file('payment', payment.toString('hex'))

    const { code, stdout } = await verify(headers, '--proof', proof, '--transaction', transaction)

    expect(stdout).toBe(`${valid}${found}`)
    expect(code).toBe(0)
  })

  test('could be an inner node of the Merkle tree if only its ID is given', async () => {
    const { code, stdout } = await verify(headers, '--proof', proof, '--transaction', id)

    expect(code).toBe(0)
    expect(stdout).toMatch(/\nNot proven: that this is a transaction.*--transaction FILE\.\n$/)
  })

  test('is reported as JSON, with what is not proven', async () => {
    const { stdout } = await verify(headers, '--proof', proof, '--json')

    expect(JSON.parse(stdout)).toMatchObject({
      network: 'regtest',
      blocks: 3,
      transactions: [{ id, block: { height: 2 }, depth: 2, work: '4', notProven: ['inner-node'] }],
    })
  })

  test('is found in an obfuscated block file, using the xor.dat beside it', async () => {
    // Bitcoin Core stores each block after the network's magic number and the block's length.
    const prefix = Buffer.from('fabfb5da00000000', 'hex')
    prefix.writeUInt32LE(secondBlock.length, 4)
    const stored = Buffer.concat([prefix, secondBlock])
    // XOR is its own inverse, so this obfuscates the bytes.
    const key = Buffer.from('0102030405060708', 'hex')
    deobfuscate(stored, key)
    // Like a real block file, this one ends with unused space.
    const path = file('blk00000.dat', Buffer.concat([stored, Buffer.alloc(100)]))

    const withoutKey = await verify(path, '--transaction', id)
    file('xor.dat', key)
    const withKey = await verify(path, '--transaction', id)

    expect(withoutKey).toMatchObject({ code: 2, stderr: expect.stringContaining('xor.dat') as string })
    expect(withKey.code).toBe(0)
    expect(withKey.stdout).toMatch(/^1 block, to .*: valid\nNot linked to regtest's genesis block/)
  })
})

describe('files with gaps', () => {
  // Electrum's file has one header for each height from 0, and zeros in place of those that it has not downloaded.
  const empty = Buffer.alloc(80)

  test('prove a payment before a gap, and name the gap', async () => {
    const path = file('electrum', Buffer.concat([empty, empty, second, empty, fourth]))

    const { code, stdout } = await verify(path, '--network', 'regtest', '--proof', proof)

    expect(code).toBe(0)
    expect(stdout).toMatch(
      /lack heights 0 to 1, 3\.\n.* is in block 2, with 1 confirmation .*\nThat block is among those checked separately/,
    )
  })

  test('name the gap that may hold the block of a proof', async () => {
    const path = file('electrum-without', Buffer.concat([empty, first, empty, third]))

    expect((await verify(path, '--proof', proof)).stderr).toContain('It may be in a gap: the files lack heights 2\n')
  })

  test('do not report a payment as absent if its block is not linked to the chain', async () => {
    const genesis = file('genesis', writeHeader(tree.network.genesis))
    const block = file('block', secondBlock)

    const { code, stderr } = await verify(genesis, block, '--transaction', id)

    expect(stderr).toMatch(
      /is in block \w+, which is not linked to the chain from genesis: add the file with the parent/,
    )
    expect(code).toBe(2)
  })

  test('do not report a payment as absent if only headers were searched', async () => {
    const block = file('block', secondBlock)

    const { stderr } = await verify(headers, block, '--transaction', '0'.repeat(64))

    expect(stderr).toContain('is in none of the full blocks, and headers do not contain transactions')
  })
})

test('a file above the size limit is refused before it is read', async () => {
  const path = file('huge', '')
  truncateSync(path, 2_000_000_001)

  expect(await verify(path)).toMatchObject({ code: 2, stderr: expect.stringContaining('more than 2000 MB') as string })
})

test('hexadecimal input may be UTF-8 or UTF-16', async () => {
  const digits = `\uFEFF${first.toString('hex')}\r\n${second.toString('hex')}\r\n`

  for (const encoding of ['utf8', 'utf16le'] as const) {
    const { stdout } = await verify(file(encoding, Buffer.from(digits, encoding)))
    expect(stdout).toMatch(/^2 blocks after regtest's genesis/)
  }
})

test('hexadecimal input may contain separators and 0x prefixes', async () => {
  const digits = [first, second].map((header) => header.toString('hex'))
  const lists = [JSON.stringify(digits), digits.map((header) => `0x${header}`).join('\n'), digits.join(';\n')]

  for (const list of lists) {
    const { stdout } = await verify(file('list', list))
    expect(stdout).toMatch(/^2 blocks after regtest's genesis/)
  }
})

describe('reports invalid input:', () => {
  const gap = file('gap.dat', Buffer.concat([first, third]))

  test.each([
    {
      args: [gap],
      code: 1,
      message: /^synod: not valid: .*gap\.dat: block 2, at offset 80: its parent .* is missing\n$/,
    },
    { args: [headers, '--transaction', id], code: 1, message: /headers do not contain transactions: add --proof FILE/ },
    {
      args: [headers, '--proof', proof, '--transaction', '0'.repeat(64)],
      code: 1,
      message: /the proof does not cover 000/,
    },
    { args: [file('first.dat', first), '--proof', proof], code: 1, message: /which is not in these files/ },
    { args: [headers, '--proof', headers], code: 2, message: /headers\.dat: / },
    { args: [join(folder, 'missing')], code: 2, message: /missing cannot be read: ENOENT/ },
    { args: [file('text', 'hello')], code: 2, message: /text is text, but not hexadecimal/ },
    { args: [file('odd', '0100000')], code: 2, message: /odd has 7 hexadecimal digits, which is an odd number/ },
    {
      args: [file('log', `${'00'.repeat(160)}\nerror code: -5`)],
      // The "e" of "error" is a hexadecimal digit.
      code: 2,
      message: /log: line 2: expected hexadecimal digits, found "r"/,
    },
    // Without its ancestors, nothing shows that this header belongs to regtest.
    { args: [file('later', third)], code: 1, message: /add --network if it is not mainnet/ },
    { args: [file('empty', '')], code: 2, message: /empty is empty/ },
    {
      args: [file('packed', Buffer.from('1f8b0800', 'hex'))],
      code: 2,
      message: /packed is compressed: unpack it first/,
    },
    { args: [file('other', Buffer.from([1, 2, 3]))], code: 2, message: /other: 3 bytes are neither 80-byte headers/ },
    {
      args: [file('cut', Buffer.concat([first, second, third.subarray(0, 60)]))],
      code: 2,
      message: /cut: the last header is truncated after 60 of 80 bytes/,
    },
    { args: [headers, '--network', 'litecoin'], code: 2, message: /Allowed choices are mainnet/ },
  ])('$args', async ({ args, code, message }) => {
    const result = await verify(...args)

    expect(result.stderr).toMatch(message)
    expect([result.code, result.stdout]).toEqual([code, ''])
  })
})
