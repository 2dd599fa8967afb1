import { encodeUtf8, sha256 } from '../../core/index.ts'

/**
 * Returns a random number between 2⁵² and 2⁵² + 2⁵¹, from which the stamps of one maker of runs count up.
 *
 * A state that no run has stamped uses its count of commands as its stamp, and these numbers are larger than any such
 * count. They also leave 2⁵¹ safe integers above them, which would take it centuries to use up.
 */
export function firstStampFrom(seed: string): number {
  // 13 hexadecimal digits are 52 bits.
  const random52Bits = Number.parseInt(sha256(encodeUtf8(seed)).slice(0, 13), 16)
  return 2 ** 52 + Math.floor(random52Bits / 2)
}
