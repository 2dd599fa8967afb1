/**
 * A bit set of call numbers, with 32 in each word. A search places calls roughly in order, so a typical set looks like
 * `full, full, mixed, mixed, empty, empty`. This class holds all the words, and `low` and `high` delimit the mixed
 * ones. `Visited`, which remembers the sets that the search has reached, uses those bounds to store only that part.
 */
export class CallSet {
  readonly words: Int32Array
  /** The index of the first word that is not full. */
  low = 0
  /** The index of the last word that is not empty. */
  high = -1

  constructor(size: number) {
    this.words = new Int32Array(Math.ceil(size / 32))
  }

  // Call `i` is bit `i & 31` (i modulo 32) of word `i >>> 5` (i divided by 32).

  has(i: number): boolean {
    return (((this.words[i >>> 5] ?? 0) >>> (i & 31)) & 1) === 1
  }

  add(i: number): void {
    const word = i >>> 5
    this.words[word] = (this.words[word] ?? 0) | (1 << (i & 31))
    if (word > this.high) this.high = word
    // A word with all 32 bits set equals -1.
    while (this.words[this.low] === -1) this.low++
  }

  delete(i: number): void {
    const word = i >>> 5
    this.words[word] = (this.words[word] ?? 0) & ~(1 << (i & 31))
    if (word < this.low) this.low = word
    while (this.high >= 0 && this.words[this.high] === 0) this.high--
  }
}
