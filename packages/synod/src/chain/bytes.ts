// Conversions between a digest, which is a hash in lowercase hexadecimal, and its bytes or words.

import type { Digest } from '../core/index.ts'

/** The two hexadecimal digits of each byte value: '00' to 'ff'. */
const hexByByte = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

const codeOfZero = '0'.charCodeAt(0)
const codeOfA = 'a'.charCodeAt(0)
/** The character codes of '0' to '9' are below this one, and those of 'a' to 'f' are above it. */
const codeBetweenDigitsAndLetters = 0x40

/** Converts a digest to bytes. Each pair of hexadecimal digits gives one byte. */
export function digestBytes(digest: Digest): Uint8Array {
  const bytes = new Uint8Array(digest.length / 2)
  for (let i = 0; i < bytes.length; i++) bytes[i] = 16 * digitAt(digest, 2 * i) + digitAt(digest, 2 * i + 1)
  return bytes
}

/** The value, from 0 to 15, of the hexadecimal digit at this position. */
function digitAt(digest: Digest, position: number): number {
  const code = digest.charCodeAt(position)
  return code < codeBetweenDigitsAndLetters ? code - codeOfZero : code - codeOfA + 10
}

/** Converts the eight output words of SHA-256 to a digest. */
export function digestOfWords(words: Int32Array): Digest {
  let digest = ''
  for (const word of words) digest += `${hexOf(word >>> 24)}${hexOf(word >>> 16)}${hexOf(word >>> 8)}${hexOf(word)}`
  return digest
}

/** The two hexadecimal digits of the number's lowest byte. */
function hexOf(value: number): string {
  return hexByByte[value & 0xff] ?? ''
}

/** The inverse of `digestBytes`. */
export function digestOfBytes(bytes: readonly number[]): Digest {
  let digest = ''
  for (const byte of bytes) digest += hexByByte[byte] ?? ''
  return digest
}
