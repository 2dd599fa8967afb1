import { readWords, sha256Compress, sha256Start, sha256Words } from '../core/index.ts'

/** The size of a block header in Bitcoin's layout. */
export const headerBytes = 80

/**
 * SHA-256 applied twice, as in Bitcoin's block and transaction hashes. An instance hashes any number of headers without
 * allocating.
 */
export class DoubleSha256 {
  /** The latest hash, as SHA-256's eight output words. `hashText` formats it as Bitcoin does. */
  readonly hash: Int32Array = new Int32Array(8)
  /** The input of one SHA-256 compression: 16 words, followed by space for the message schedule. */
  private readonly block: Int32Array = new Int32Array(64)
  /** The SHA-256 state after the first 64 bytes of the latest header. `rest` holds the remaining 16 bytes. */
  private readonly midstate: Int32Array = new Int32Array(8)
  private readonly rest: Int32Array = new Int32Array(4)

  /** Hashes the 80-byte header at offset `from`. */
  header(bytes: Uint8Array, from = 0): void {
    readWords(this.block, bytes, from, 16)
    sha256Compress(this.midstate, sha256Start, this.block)
    readWords(this.rest, bytes, from + 64, 4)
    this.finishHeader()
  }

  /** Rehashes the latest header with a new nonce. Reusing the midstate saves a third of the work. */
  nonce(nonce: number): void {
    this.rest[3] = reversedBytes(nonce)
    this.finishHeader()
  }

  /** Hashes the concatenation of two hashes, which gives an inner node of a Bitcoin Merkle tree. */
  pair(left: Int32Array, right: Int32Array): void {
    const { block, midstate } = this
    block.set(left)
    block.set(right, 8)
    sha256Compress(midstate, sha256Start, block)

    // The two hashes fill a whole block, so the padding needs another.
    this.pad(0, 512)
    sha256Compress(this.hash, midstate, block)
    this.secondPass()
  }

  /** Hashes bytes of any length. */
  bytes(bytes: Uint8Array): void {
    this.hash.set(sha256Words(bytes))
    this.secondPass()
  }

  private finishHeader(): void {
    copyWords(this.block, this.rest, 4)
    this.pad(4, 8 * headerBytes)
    sha256Compress(this.hash, this.midstate, this.block)
    this.secondPass()
  }

  /** Hashes the 256 bits of the first pass's result. */
  private secondPass(): void {
    copyWords(this.block, this.hash, 8)
    this.pad(8, 256)
    sha256Compress(this.hash, sha256Start, this.block)
  }

  /** Writes SHA-256 padding, starting at word `from`: a one bit, zeros, and the message length in bits. */
  private pad(from: number, bits: number): void {
    const { block } = this
    block[from] = 0x8000_0000
    for (let i = from + 1; i < 15; i++) block[i] = 0
    block[15] = bits
  }
}

/** A hash as Bitcoin's tools print it: 64 hexadecimal digits, the last byte first. */
export function hashText(hash: Int32Array): string {
  let text = ''
  for (let i = 7; i >= 0; i--) {
    const word = hash[i] ?? 0
    text += `${digitsOf(word)}${digitsOf(word >>> 8)}${digitsOf(word >>> 16)}${digitsOf(word >>> 24)}`
  }
  return text
}

/** The hexadecimal digits of each byte. A lookup is several times faster than calling `toString` on each word. */
const digits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

function digitsOf(word: number): string {
  return digits[word & 0xff] ?? ''
}

/** The inverse of `hashText`. */
export function hashOfText(text: string): Int32Array {
  // Each word has eight digits, and the first word is at the end of the text.
  return Int32Array.from({ length: 8 }, (_, i) => {
    const wordDigits = text.slice(56 - 8 * i, 64 - 8 * i)
    return reversedBytes(Number.parseInt(wordDigits, 16))
  })
}

/** Compares two hashes as numbers. If `limit` is a target, this is the proof-of-work check. */
export function isAtMost(hash: Int32Array, limit: Int32Array): boolean {
  for (let i = 7; i >= 0; i--) {
    const hashWord = reversedBytes(hash[i] ?? 0) >>> 0
    const limitWord = reversedBytes(limit[i] ?? 0) >>> 0
    if (hashWord !== limitWord) return hashWord < limitWord
  }
  return true
}

/** For a few words a loop is faster than `set`. */
export function copyWords(to: Int32Array, from: Int32Array, count: number, at = 0): void {
  for (let i = 0; i < count; i++) to[at + i] = from[i] ?? 0
}

function reversedBytes(word: number): number {
  return ((word & 0xff) << 24) | ((word & 0xff00) << 8) | ((word >>> 8) & 0xff00) | (word >>> 24)
}
