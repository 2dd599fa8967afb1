import type { Digest } from '../../core/index.ts'

// Every PBFT vote has a digest, which is a string of 64 lowercase hexadecimal digits in memory and 32 bytes on the
// wire. This file converts it by hand, because `parseInt` is several times slower.

const wordsPerDigest = 8
const digitsPerWord = 8

/** The ASCII code of `A`. The characters `0` to `9` have lower codes, and no letter does. */
const codeOfFirstLetter = 65

// A message that goes to all replicas is encoded once for each of them, so the last result is cached.
let cachedDigest: Digest = ''
const cachedWords = new Int32Array(wordsPerDigest)

/** Parses a digest into eight 32-bit words. The returned array is shared, and the next call may overwrite it. */
export function wordsOf(digest: Digest): Int32Array {
  if (digest === cachedDigest) return cachedWords

  for (let i = 0; i < wordsPerDigest; i++) cachedWords[i] = parseWord(digest, i * digitsPerWord)
  cachedDigest = digest
  return cachedWords
}

/** Parses the eight digits that begin at `start`. */
function parseWord(digest: Digest, start: number): number {
  let word = 0
  for (let at = start; at < start + digitsPerWord; at++) {
    const code = digest.charCodeAt(at)
    // In ASCII, the low four bits of '0' to '9' are their values. Those of 'a' to 'f' are 1 to 6, which is 9 too few.
    const isLetter = code >= codeOfFirstLetter
    const digit = (code & 15) + (isLetter ? 9 : 0)
    word = (word << 4) | digit
  }
  return word
}
