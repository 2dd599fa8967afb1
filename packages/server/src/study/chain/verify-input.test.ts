import { truncateSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import {
  chainVerify,
  header,
  paymentId,
  paymentProofFile,
  threeHeadersFile,
} from '../../../test/fixtures/study/regtest-chain.ts'
import { fileWith, temporaryPath } from '../../../test/fixtures/study/temporary-path.ts'

// `synod chain verify` reads hexadecimal text in several formats, and explains input that it rejects. The headers are
// from regtest, Bitcoin's test network, and the payment is in block 2.

const { first, second, third } = header

describe('hexadecimal input', () => {
  const twoHeaders = [first.toString('hex'), second.toString('hex')]
  const byteOrderMark = '\uFEFF'
  const windowsText = `${byteOrderMark}${twoHeaders.join('\r\n')}\r\n`

  test.each([
    { format: 'UTF-8', content: Buffer.from(windowsText, 'utf8') },
    { format: 'UTF-16', content: Buffer.from(windowsText, 'utf16le') },
    { format: 'a JSON array', content: JSON.stringify(twoHeaders) },
    { format: 'lines that begin with 0x', content: twoHeaders.map((digits) => `0x${digits}`).join('\n') },
    { format: 'separated by semicolons', content: twoHeaders.join(';\n') },
  ])('may be $format', async ({ content }) => {
    const { stdout } = await chainVerify(fileWith('headers', content))

    expect(stdout).toMatch(/^2 blocks after regtest's genesis/)
  })
})

test.each([
  {
    problem: 'a missing header',
    args: () => [fileWith('gap.dat', Buffer.concat([first, third]))],
    message: /^synod: not valid: .*gap\.dat: block 2, at offset 80: its parent .* is missing\n$/,
  },
  {
    problem: 'a search among headers without a proof',
    args: () => [threeHeadersFile(), '--transaction', paymentId],
    message: /headers do not contain transactions: add --proof FILE/,
  },
  {
    problem: 'a proof of another transaction',
    args: () => [threeHeadersFile(), '--proof', paymentProofFile(), '--transaction', '0'.repeat(64)],
    message: /the proof does not cover 000/,
  },
  {
    problem: 'a proof of a later block',
    args: () => [fileWith('first.dat', first), '--proof', paymentProofFile()],
    message: /which is not in these files/,
  },
  {
    problem: 'a regtest header without the ancestors that identify its network',
    args: () => [fileWith('later', third)],
    message: /add --network if it is not mainnet/,
  },
])('an invalid chain or a missing payment exits with 1: $problem', async ({ args, message }) => {
  const { code, stdout, stderr } = await chainVerify(...args())

  expect(stderr).toMatch(message)
  expect(stdout).toBe('')
  expect(code).toBe(1)
})

test.each([
  { name: 'text', content: 'hello', message: /text is text, but not hexadecimal/ },
  { name: 'odd', content: '0100000', message: /odd has 7 hexadecimal digits, which is an odd number/ },
  {
    name: 'log',
    content: `${'00'.repeat(160)}\nerror code: -5`,
    // The "e" of "error" is a hexadecimal digit.
    message: /log: line 2: expected hexadecimal digits, found "r"/,
  },
  { name: 'empty', content: '', message: /empty is empty/ },
  { name: 'gzip', content: Buffer.from('1f8b0800', 'hex'), message: /gzip is compressed: unpack it first/ },
  { name: 'other', content: Buffer.from([1, 2, 3]), message: /other: 3 bytes are neither 80-byte headers/ },
  {
    name: 'cut',
    content: Buffer.concat([first, second, third.subarray(0, 60)]),
    message: /cut: the last header is truncated after 60 of 80 bytes/,
  },
])('an unusable file exits with 2: $name', async ({ name, content, message }) => {
  const { code, stdout, stderr } = await chainVerify(fileWith(name, content))

  expect(stderr).toMatch(message)
  expect(stdout).toBe('')
  expect(code).toBe(2)
})

test.each([
  {
    problem: 'headers in place of a proof',
    args: () => [threeHeadersFile(), '--proof', threeHeadersFile()],
    message: /headers\.dat: /,
  },
  { problem: 'a missing file', args: () => [temporaryPath('missing')], message: /missing cannot be read: ENOENT/ },
  {
    problem: 'an unknown network',
    args: () => [threeHeadersFile(), '--network', 'litecoin'],
    message: /Allowed choices are mainnet/,
  },
])('an invalid argument exits with 2: $problem', async ({ args, message }) => {
  const { code, stdout, stderr } = await chainVerify(...args())

  expect(stderr).toMatch(message)
  expect(stdout).toBe('')
  expect(code).toBe(2)
})

test('a file above the size limit is refused before it is read', async () => {
  const limit = 2_000_000_000
  const path = fileWith('huge', '')
  truncateSync(path, limit + 1)

  const { code, stderr } = await chainVerify(path)

  expect(stderr).toContain('more than 2000 MB')
  expect(code).toBe(2)
})
