import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { deobfuscate, HeaderTree, mainnet, networks, parseTransaction, writeHeader } from 'synod/internal/chain/bitcoin'
import { mineAfter } from 'synod/internal/lab'
import { afterAll, describe, expect, test } from 'vitest'
import { runHere } from '../../../test/fixtures/processes.ts'

// Goal: the command finds a payment in the files that Bitcoin's tools write, and explains invalid files. Method: the
// command itself, on a few regtest blocks that are mined here.

const folder = mkdtempSync(join(tmpdir(), 'synod-chain-'))
afterAll(() => rmSync(folder, { recursive: true }))

function file(name: string, content: string | Uint8Array): string {
  const path = join(folder, name)
  writeFileSync(path, content)
  return path
}

/** The only transaction of the block at height 2. */
const payment = Buffer.from(
  `0100000001${'00'.repeat(32)}ffffffff0152ffffffff0101000000000000000151${'00'.repeat(4)}`,
  'hex',
)
const { id } = parseTransaction(payment)
const tree = new HeaderTree({ network: networks.find(({ name }) => name === 'regtest') ?? mainnet, now: 2e9 })
const [first, second, third, fourth] = [{}, { merkleRoot: id }, {}, {}].map((changes) => {
  const header = Buffer.from(mineAfter(tree, tree.best, changes))
  tree.add(header)
  return header
}) as [Buffer, Buffer, Buffer, Buffer]

const headers = file('headers.dat', Buffer.concat([first, second, third]))
const idBytes = Buffer.from(id, 'hex').toReversed()
const proofBytes = Buffer.concat([second, Buffer.from([1, 0, 0, 0, 1]), idBytes, Buffer.from([1, 1])])
const proof = file('proof', `${proofBytes.toString('hex')}\n`)

async function verify(...args: string[]): Promise<{ code: number | null; stdout: string; stderr: string }> {
  return runHere(['chain', 'verify', ...args])
}

describe('a payment', () => {
  const found = `${id.slice(0, 8)}…${id.slice(-4)} is in block 2, with 2 confirmations and 2^2.0 hashes of work\n`
  const valid = "3 blocks after regtest's genesis, to 2011-02-02 23:46:42 UTC: valid\n"

  test('is proven with its bytes', async () => {
    const { code, stdout } = await verify(
      headers,
      '--proof',
      proof,
      '--transaction',
      file('payment', payment.toString('hex')),
    )
    expect([code, stdout]).toEqual([0, `${valid}${found}`])
  })

  test('without its bytes could be an inner node', async () => {
    const { code, stdout } = await verify(headers, '--proof', proof, '--transaction', id)
    expect(code).toBe(0)
    expect(stdout).toMatch(/\nNot proven: that this is a transaction.*--transaction FILE\.\n$/)
    const { stdout: json } = await verify(headers, '--proof', proof, '--json')
    expect(JSON.parse(json)).toMatchObject({
      network: 'regtest',
      blocks: 3,
      transactions: [{ id, block: { height: 2 }, depth: 2, work: '4', notProven: ['inner-node'] }],
    })
  })

  test('is found in an obfuscated block file, using the xor.dat beside it', async () => {
    const block = Buffer.concat([second, Buffer.of(1), payment])
    const mark = Buffer.from('fabfb5da00000000', 'hex')
    mark.writeUInt32LE(block.length, 4)
    const stored = Buffer.concat([mark, block])
    const key = Buffer.from('0102030405060708', 'hex')
    deobfuscate(stored, key)
    const path = file('blk00000.dat', Buffer.concat([stored, Buffer.alloc(100)]))
    expect(await verify(path, '--transaction', id)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('xor.dat') as string,
    })
    file('xor.dat', key)
    const { code, stdout } = await verify(path, '--transaction', id)
    expect(code).toBe(0)
    expect(stdout).toMatch(/^1 block, to .*: valid\nNot linked to regtest's genesis block/)
  })
})

describe('files with gaps', () => {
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
    const block = file('block', Buffer.concat([second, Buffer.of(1), payment]))
    const { code, stderr } = await verify(genesis, block, '--transaction', id)
    expect(stderr).toMatch(
      /is in block \w+, which is not linked to the chain from genesis: add the file with the parent/,
    )
    expect(code).toBe(2)
  })

  test('do not report a payment as absent if only headers were searched', async () => {
    const block = file('block', Buffer.concat([second, Buffer.of(1), payment]))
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
  for (const text of [JSON.stringify(digits), digits.map((one) => `0x${one}`).join('\n'), digits.join(';\n')])
    expect((await verify(file('list', text))).stdout).toMatch(/^2 blocks after regtest's genesis/)
})

describe('reports invalid input:', () => {
  const gap = file('gap.dat', Buffer.concat([first, third]))

  test.each([
    { args: [gap], code: 1, says: /^synod: not valid: .*gap\.dat: block 2, at offset 80: its parent .* is missing\n$/ },
    { args: [headers, '--transaction', id], code: 1, says: /headers do not contain transactions: add --proof FILE/ },
    {
      args: [headers, '--proof', proof, '--transaction', '0'.repeat(64)],
      code: 1,
      says: /the proof does not cover 000/,
    },
    { args: [file('first.dat', first), '--proof', proof], code: 1, says: /which is not in these files/ },
    { args: [headers, '--proof', headers], code: 2, says: /headers\.dat: / },
    { args: [join(folder, 'missing')], code: 2, says: /missing cannot be read: ENOENT/ },
    { args: [file('text', 'hello')], code: 2, says: /text is text, but not hexadecimal/ },
    { args: [file('odd', '0100000')], code: 2, says: /odd has 7 hexadecimal digits, which is an odd number/ },
    {
      args: [file('log', `${'00'.repeat(160)}\nerror code: -5`)],
      code: 2,
      says: /log: line 2: expected hexadecimal digits, found "r"/,
    },
    { args: [file('later', third)], code: 1, says: /add --network if it is not mainnet/ },
    { args: [file('empty', '')], code: 2, says: /empty is empty/ },
    { args: [file('packed', Buffer.from('1f8b0800', 'hex'))], code: 2, says: /packed is compressed: unpack it first/ },
    { args: [file('other', Buffer.from([1, 2, 3]))], code: 2, says: /other: 3 bytes are neither 80-byte headers/ },
    {
      args: [file('cut', Buffer.concat([first, second, third.subarray(0, 60)]))],
      code: 2,
      says: /cut: the last header is truncated after 60 of 80 bytes/,
    },
    { args: [headers, '--network', 'litecoin'], code: 2, says: /Allowed choices are mainnet/ },
  ])('$args', async ({ args, code, says }) => {
    const result = await verify(...args)
    expect(result.stderr).toMatch(says)
    expect([result.code, result.stdout]).toEqual([code, ''])
  })
})
