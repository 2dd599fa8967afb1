// Conversions between a digest, which is a hash in lowercase hexadecimal, and its bytes or words.

import type { Digest } from '../core/index.ts'

const hexByByte = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

function hexOf(byte: number): string {
  return hexByByte[byte & 0xff] ?? ''
}

export function digestBytes(digest: Digest): Uint8Array {
  const bytes = new Uint8Array(digest.length / 2)
  for (let i = 0; i < bytes.length; i++) bytes[i] = 16 * digit(digest, 2 * i) + digit(digest, 2 * i + 1)
  return bytes
}

const codeOfZero = '0'.charCodeAt(0)
const codeOfA = 'a'.charCodeAt(0)
/** The character codes of digits are below this, and those of letters are not. */
const firstLetterCode = 0x40

/** The value of the hexadecimal digit at this position. */
function digit(digest: Digest, at: number): number {
  const code = digest.charCodeAt(at)
  return code < firstLetterCode ? code - codeOfZero : code - codeOfA + 10
}

/** Converts the eight output words of SHA-256 to a digest. */
export function digestOfWords(words: Int32Array): Digest {
  let digest = ''
  for (const word of words) digest += `${hexOf(word >>> 24)}${hexOf(word >>> 16)}${hexOf(word >>> 8)}${hexOf(word)}`
  return digest
}

export function digestOfBytes(bytes: readonly number[]): Digest {
  let digest = ''
  for (const byte of bytes) digest += hexByByte[byte] ?? ''
  return digest
}
