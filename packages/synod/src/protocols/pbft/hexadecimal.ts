import type { Digest } from '../../core/index.ts'

// Every vote has a digest, which is a hex string in memory and bytes on the wire. `parseInt` is several times slower
// than this function.

/** The digest that `words` currently holds. */
let parsed: Digest = ''
const words = new Int32Array(8)

/**
 * Parses the 64 digits of a digest into eight 32-bit words, which are valid until the next call. The last result is
 * kept, because a message that goes to all replicas is encoded once for each.
 */
export function wordsOf(digest: Digest): Int32Array {
  if (digest === parsed) return words

  for (let i = 0; i < 8; i++) {
    let word = 0
    for (let at = 8 * i; at < 8 * i + 8; at++) {
      const code = digest.charCodeAt(at)
      // The low four bits of the character code are the value for 0-9, and the value minus 9 for a-f.
      const isLetter = code > 64 // In ASCII, the digits are below 64 and the letters above.
      word = (word << 4) | ((code & 15) + (isLetter ? 9 : 0))
    }
    words[i] = word
  }

  parsed = digest
  return words
}
