import { createHash } from 'node:crypto'
import { expect, test } from 'vitest'
import { digestFrom, sha256 } from './sha256.ts'

// Goal: every host computes the same digests. Method: compare them with the examples of FIPS 180-2, and with Node's
// digests for every length up to three 64-byte blocks.

test('the examples of the standard', () => {
  const text = (value: string): string => sha256(new TextEncoder().encode(value))
  expect(text('abc')).toBe('ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad')
  expect(text('abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq')).toBe(
    '248d6a61d20638b8e5c026930c3e6039a33ce45964ff2167f6ecedd419db06c1',
  )
})

test('all lengths up to three blocks agree with the platform', () => {
  for (let length = 0; length <= 200; length++) {
    const bytes = Uint8Array.from({ length }, (_, i) => (i * 31 + length) % 256)
    expect(sha256(bytes), `${length} bytes`).toBe(createHash('sha256').update(bytes).digest('hex'))
  }
})

test('digests that differ in any one word are told apart from a recent one', () => {
  // `digestFrom` turns eight 32-bit words into hexadecimal, and caches recent results. -256 is 0xffffff00.
  for (let word = 0; word < 8; word++) {
    const words = new Int32Array(8)
    expect(digestFrom(words)).toBe('0'.repeat(64))
    words[word] = -256
    expect(digestFrom(words)).toBe(`${'0'.repeat(8 * word)}ffffff00`.padEnd(64, '0'))
  }
})
