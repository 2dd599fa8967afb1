/** A SHA-256 digest, as 64 hexadecimal digits. */
export type Digest = string

/**
 * Lets a protocol compute SHA-256 digests. A checksum detects only accidental damage, but a digest also identifies data
 * that comes from a Byzantine member.
 */
export interface Digests {
  digest(bytes: Uint8Array): Digest
}

// Section numbers refer to FIPS 180-4, the specification of SHA-256. A word has 32 bits, and a hash has eight words.

const blockBytes = 64
const blockWords = 16

/** SHA-256 (FIPS 180-4) for platforms without a native one. */
export function sha256(bytes: Uint8Array): Digest {
  return digestFrom(sha256Words(bytes))
}

/** A reusable array, in which `digestFrom` collects the character codes of a digest. */
const digitCodes = Array.from({ length: 64 }, () => 0)

// The same digest is often formatted many times, for example once for each PBFT vote. So recent results are cached. The
// low bits of a hash select a slot, which holds the hash's eight words and their text. Initially, every slot holds the
// all-zero hash.
const cacheSlots = 256
const cachedWords = new Int32Array(8 * cacheSlots)
const cachedDigests = Array.from({ length: cacheSlots }, () => '0'.repeat(64))

/** Formats the eight words of a hash as hexadecimal digits. */
export function digestFrom(words: Int32Array): Digest {
  const slot = (words[0] ?? 0) & (cacheSlots - 1)
  const cached = cachedDigests[slot]
  let equalWords = 0
  while (equalWords < 8 && cachedWords[8 * slot + equalWords] === words[equalWords]) equalWords++
  if (equalWords === 8 && cached !== undefined) return cached

  // The slot holds another hash, so replace it. Each word gives eight digits, from its highest four bits down.
  for (let i = 0; i < 8; i++) {
    const word = words[i] ?? 0
    cachedWords[8 * slot + i] = word
    for (let at = 0; at < 8; at++) {
      const digit = (word >>> (28 - 4 * at)) & 15
      // 0x30 is '0', and 0x57 + 10 is 'a'.
      digitCodes[8 * i + at] = digit + (digit < 10 ? 0x30 : 0x57)
    }
  }

  // Create the string in one piece, because a concatenated string is slow to compare.
  const digest = String.fromCharCode(...digitCodes)
  cachedDigests[slot] = digest
  return digest
}

/** SHA-256 as eight words of 32 bits. */
export function sha256Words(bytes: Uint8Array): Int32Array {
  const hash = sha256Start.slice()
  const schedule = new Int32Array(64)
  const wholeBlocksEnd = bytes.length - (bytes.length % blockBytes)

  for (let at = 0; at < wholeBlocksEnd; at += blockBytes) {
    readWords(schedule, bytes, at, blockWords)
    sha256Compress(hash, hash, schedule)
  }

  const tail = paddedTail(bytes, wholeBlocksEnd)
  for (let at = 0; at < tail.length; at += blockBytes) {
    readWords(schedule, tail, at, blockWords)
    sha256Compress(hash, hash, schedule)
  }
  return hash
}

/** Reads `count` words from `bytes`, the highest byte first, into the beginning of `words`. */
export function readWords(words: Int32Array, bytes: Uint8Array, from: number, count: number): void {
  for (let i = 0, at = from; i < count; i++, at += 4) {
    words[i] =
      ((bytes[at] ?? 0) << 24) | ((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0)
  }
}

/**
 * Returns the last one or two blocks (§5.1.1). They hold the bytes from `from` on, the byte 0x80, zeros, and finally
 * the length of the whole message in bits, as eight bytes.
 */
function paddedTail(bytes: Uint8Array, from: number): Uint8Array {
  const rest = bytes.length - from
  const paddingBytesMin = 9
  const tail = new Uint8Array(rest + paddingBytesMin > blockBytes ? 2 * blockBytes : blockBytes)
  tail.set(bytes.subarray(from))
  tail[rest] = 0x80

  // The high word of the length in bits, and then the low word. 0x2000_0000 bytes are 2^32 bits.
  const view = new DataView(tail.buffer)
  view.setUint32(tail.length - 8, Math.floor(bytes.length / 0x2000_0000))
  view.setUint32(tail.length - 4, (bytes.length * 8) % 0x1_0000_0000)
  return tail
}

/**
 * The compression function (§6.2.2), which adds one block of 64 bytes to a hash. It is exported for callers that hash
 * many messages with a common prefix. The one-letter names are those of the specification.
 *
 * - `hash` receives the result.
 * - `before` is the hash so far. It may be the same array as `hash`.
 * - `w` has 64 words. The first 16 are the block, and the other 48 are overwritten.
 *
 * An expression like `(x >>> 7) | (x << 25)` rotates x right by 7 bits. A helper function would be slower, because the
 * compiler would not inline so many calls.
 */
export function sha256Compress(hash: Int32Array, before: Int32Array, w: Int32Array): void {
  // The message schedule.
  for (let t = 16; t < 64; t++) {
    const x = w[t - 15] ?? 0
    const y = w[t - 2] ?? 0
    const s0 = ((x >>> 7) | (x << 25)) ^ ((x >>> 18) | (x << 14)) ^ (x >>> 3)
    const s1 = ((y >>> 17) | (y << 15)) ^ ((y >>> 19) | (y << 13)) ^ (y >>> 10)
    w[t] = ((w[t - 16] ?? 0) + s0 + (w[t - 7] ?? 0) + s1) | 0
  }

  let a = before[0] ?? 0
  let b = before[1] ?? 0
  let c = before[2] ?? 0
  let d = before[3] ?? 0
  let e = before[4] ?? 0
  let f = before[5] ?? 0
  let g = before[6] ?? 0
  let h = before[7] ?? 0

  // The specification shifts all eight variables by one place after each round. For speed, each paragraph below is one
  // round that shifts the variables' roles instead. After four rounds, swapping a–d with e–h restores the roles.
  for (let t = 0; t < 64; t += 4) {
    // In the specification's terms, the five lines of this first round compute Σ1(e), T1, the new e (kept in d),
    // Σ0(a), and the new a (kept in h).
    let sum = ((e >>> 6) | (e << 26)) ^ ((e >>> 11) | (e << 21)) ^ ((e >>> 25) | (e << 7))
    h = (h + sum + (g ^ (e & (f ^ g))) + (roundConstants[t] ?? 0) + (w[t] ?? 0)) | 0
    d = (d + h) | 0
    sum = ((a >>> 2) | (a << 30)) ^ ((a >>> 13) | (a << 19)) ^ ((a >>> 22) | (a << 10))
    h = (h + sum + ((a & b) | (c & (a | b)))) | 0

    sum = ((d >>> 6) | (d << 26)) ^ ((d >>> 11) | (d << 21)) ^ ((d >>> 25) | (d << 7))
    g = (g + sum + (f ^ (d & (e ^ f))) + (roundConstants[t + 1] ?? 0) + (w[t + 1] ?? 0)) | 0
    c = (c + g) | 0
    sum = ((h >>> 2) | (h << 30)) ^ ((h >>> 13) | (h << 19)) ^ ((h >>> 22) | (h << 10))
    g = (g + sum + ((h & a) | (b & (h | a)))) | 0

    sum = ((c >>> 6) | (c << 26)) ^ ((c >>> 11) | (c << 21)) ^ ((c >>> 25) | (c << 7))
    f = (f + sum + (e ^ (c & (d ^ e))) + (roundConstants[t + 2] ?? 0) + (w[t + 2] ?? 0)) | 0
    b = (b + f) | 0
    sum = ((g >>> 2) | (g << 30)) ^ ((g >>> 13) | (g << 19)) ^ ((g >>> 22) | (g << 10))
    f = (f + sum + ((g & h) | (a & (g | h)))) | 0

    sum = ((b >>> 6) | (b << 26)) ^ ((b >>> 11) | (b << 21)) ^ ((b >>> 25) | (b << 7))
    e = (e + sum + (d ^ (b & (c ^ d))) + (roundConstants[t + 3] ?? 0) + (w[t + 3] ?? 0)) | 0
    a = (a + e) | 0
    sum = ((f >>> 2) | (f << 30)) ^ ((f >>> 13) | (f << 19)) ^ ((f >>> 22) | (f << 10))
    e = (e + sum + ((f & g) | (h & (f | g)))) | 0

    const a0 = a
    const b0 = b
    const c0 = c
    const d0 = d
    a = e
    b = f
    c = g
    d = h
    e = a0
    f = b0
    g = c0
    h = d0
  }

  hash[0] = (before[0] ?? 0) + a
  hash[1] = (before[1] ?? 0) + b
  hash[2] = (before[2] ?? 0) + c
  hash[3] = (before[3] ?? 0) + d
  hash[4] = (before[4] ?? 0) + e
  hash[5] = (before[5] ?? 0) + f
  hash[6] = (before[6] ?? 0) + g
  hash[7] = (before[7] ?? 0) + h
}

/** The first 32 bits of the fractional part of a prime's square or cube root. */
function rootFractionBits(prime: number, root: 2 | 3): number {
  // Search for the largest integer whose square or cube is at most `scaled`. It is the root times 2^32, rounded down.
  const power = BigInt(root)
  const scaled = BigInt(prime) << (32n * power)
  let low = 0n
  let high = 1n << 40n
  while (high - low > 1n) {
    const middle = (low + high) >> 1n
    if (middle ** power <= scaled) low = middle
    else high = middle
  }
  return Number(low & 0xffff_ffffn)
}

const primes: number[] = []
for (let candidate = 2; primes.length < 64; candidate++)
  if (primes.every((prime) => candidate % prime !== 0)) primes.push(candidate)

/** The initial hash (§5.3.3), from the square roots of the first 8 primes. */
export const sha256Start: Int32Array = Int32Array.from(primes.slice(0, 8), (prime) => rootFractionBits(prime, 2))
/** The round constants (§4.2.2), from the cube roots of the first 64 primes. */
const roundConstants = Int32Array.from(primes, (prime) => rootFractionBits(prime, 3))
