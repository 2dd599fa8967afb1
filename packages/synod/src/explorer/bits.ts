/**
 * Returns the position of the lowest bit that is set, from 0. To visit all bits of a word, call this and then clear
 * that bit with `bits &= bits - 1`, until the word is 0.
 */
export function lowestBit(bits: number): number {
  return 31 - Math.clz32(bits & -bits)
}
