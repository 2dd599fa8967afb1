import { readWords, sha256Compress, sha256Start, sha256Words } from '../core/index.ts'

// SHA-256 reads its message in blocks of 64 bytes, which are 16 words of 32 bits. It has a state of eight words, which
// begins as `sha256Start`. `sha256Compress(result, state, block)` mixes one block into a state. The message is padded
// to fill its last block, and the state after that block is the hash.

/** The size of a block header in Bitcoin's layout. */
export const headerBytes = 80

/**
 * SHA-256 applied twice, as in Bitcoin's block and transaction hashes. An instance hashes any number of headers without
 * allocating.
 */
export class DoubleSha256 {
  /** The latest hash, as SHA-256's eight output words. `hashText` formats it as Bitcoin does. */
  readonly hash: Int32Array = new Int32Array(8)
  /** The block to compress next, in the first 16 words. The compression uses the other 48 as scratch space. */
  private readonly block: Int32Array = new Int32Array(64)
  /** The SHA-256 state after the first block of the latest message. */
  private readonly midstate: Int32Array = new Int32Array(8)
  /** The last 16 bytes of the latest header, which do not fit in its first block. The last word is the nonce. */
  private readonly headerTail: Int32Array = new Int32Array(4)

  /** Hashes the 80-byte header at offset `from`. */
  header(bytes: Uint8Array, from = 0): void {
    readWords(this.block, bytes, from, 16)
    sha256Compress(this.midstate, sha256Start, this.block)
    readWords(this.headerTail, bytes, from + 64, 4)
    this.finishHeader()
  }

  /**
   * Rehashes the latest header with a new nonce. The nonce is not in the first block, so the midstate can be reused,
   * which saves one of the three compressions.
   */
  nonce(nonce: number): void {
    // A header stores the nonce little-endian, but SHA-256 reads its words big-endian.
    this.headerTail[3] = reversedBytes(nonce)
    this.finishHeader()
  }

  /** Hashes the concatenation of two hashes, which gives an inner node of a Bitcoin Merkle tree. */
  pair(left: Int32Array, right: Int32Array): void {
    const { block, midstate } = this
    block.set(left)
    block.set(right, 8)
    sha256Compress(midstate, sha256Start, block)

    // The two hashes fill a whole block of 512 bits, so the padding takes a second block, from its word 0 on.
    this.pad(0, 512)
    sha256Compress(this.hash, midstate, block)
    this.secondPass()
  }

  /** Hashes bytes of any length. */
  bytes(bytes: Uint8Array): void {
    this.hash.set(sha256Words(bytes))
    this.secondPass()
  }

  /** Continues from the midstate with the header's second block: its last four words, and the padding. */
  private finishHeader(): void {
    copyWords(this.block, this.headerTail, 4)
    this.pad(4, 8 * headerBytes)
    sha256Compress(this.hash, this.midstate, this.block)
    this.secondPass()
  }

  /** Replaces `hash` with its own SHA-256. That message has eight words, or 256 bits, and so fits in one block. */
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

/** The hexadecimal digits of each byte. A lookup is several times faster than calling `toString` on each word. */
const hexByByte = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/** A hash as Bitcoin's tools print it: 64 hexadecimal digits, the last byte first. */
export function hashText(hash: Int32Array): string {
  let text = ''
  for (let i = 7; i >= 0; i--) {
    const word = hash[i] ?? 0
    text += `${lowByteHex(word)}${lowByteHex(word >>> 8)}${lowByteHex(word >>> 16)}${lowByteHex(word >>> 24)}`
  }
  return text
}

function lowByteHex(word: number): string {
  return hexByByte[word & 0xff] ?? ''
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
  // Bitcoin reads a hash as a little-endian number, so start at the last word and reverse the bytes of each one.
  // `>>> 0` makes the word unsigned.
  for (let i = 7; i >= 0; i--) {
    const hashWord = reversedBytes(hash[i] ?? 0) >>> 0
    const limitWord = reversedBytes(limit[i] ?? 0) >>> 0
    if (hashWord !== limitWord) return hashWord < limitWord
  }
  return true
}

/** Copies the first `count` words of `from` into `to`, at offset `at`. For a few words a loop is faster than `set`. */
export function copyWords(to: Int32Array, from: Int32Array, count: number, at = 0): void {
  for (let i = 0; i < count; i++) to[at + i] = from[i] ?? 0
}

function reversedBytes(word: number): number {
  return ((word & 0xff) << 24) | ((word & 0xff00) << 8) | ((word >>> 8) & 0xff00) | (word >>> 24)
}
