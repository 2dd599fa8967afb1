import { zeros } from './memory.ts'

/**
 * A buffer of the states that a search has generated, but not yet looked up in its set of visited states. Looking up
 * many states together is faster, because the memory accesses overlap.
 *
 * A state is an array of integers. To avoid an object for each of millions of states, their contents are concatenated
 * in `words`, and each of the other arrays has one element per state.
 */
export class Batch {
  /** The number of states in the buffer. */
  count = 0
  /** The states, one after the other. */
  words: Int32Array = new Int32Array(1024)
  /** For each state, the offset in `words` just after its end. */
  ends: Int32Array = new Int32Array(64)
  /**
   * For each state, the result of its lookup: its index among the visited states if it is new, or else a negative
   * number. The lookup uses a state's 64-bit hash, and first borrows this array for the low half of that hash.
   */
  numbers: Int32Array = new Int32Array(64)
  /** For each state, the high half of its hash. */
  highs: Int32Array = new Int32Array(64)
  /** For each state, the index of the visited state from which it was generated. */
  parents: Int32Array = new Int32Array(64)

  clear(): void {
    this.count = 0
  }

  push(state: Int32Array, parent: number): void {
    const start = this.from(this.count)
    const end = start + state.length
    if (end > this.words.length) this.words = copyWithLength(this.words, 2 * end)
    if (this.count === this.ends.length) this.growPerStateArrays()

    const { words } = this
    for (let i = 0; i < state.length; i++) words[start + i] = state[i] ?? 0
    this.parents[this.count] = parent
    this.ends[this.count++] = end
  }

  /** Returns the offset in `words` at which a state begins. */
  from(index: number): number {
    return index === 0 ? 0 : (this.ends[index - 1] ?? 0)
  }

  private growPerStateArrays(): void {
    const length = 2 * this.ends.length
    this.ends = copyWithLength(this.ends, length)
    this.numbers = copyWithLength(this.numbers, length)
    this.highs = copyWithLength(this.highs, length)
    this.parents = copyWithLength(this.parents, length)
  }
}

function copyWithLength(words: Int32Array, length: number): Int32Array {
  const long = zeros(length)
  long.set(words)
  return long
}
