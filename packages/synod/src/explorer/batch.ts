import { zeros } from './memory.ts'

/**
 * A buffer of the states that a search has generated, but not yet looked up in its set of visited states. Looking up
 * many states together is faster, because the memory accesses overlap.
 *
 * A state is an array of integers. To avoid an object for each of millions of states, their contents are concatenated
 * in `words`, and each of the other arrays has one element per state. The states [7, 8] and [9] are stored as the
 * `words` [7, 8, 9] and the `ends` [2, 3].
 *
 * `push` fills `words`, `ends` and `parents`. The lookup later fills `numbers` and `highs`.
 */
export class Batch {
  /** The number of states in the buffer. */
  count = 0
  /** The states, one after the other. */
  words: Int32Array = new Int32Array(1024)
  /** For each state, the offset in `words` just after its end. */
  ends: Int32Array = new Int32Array(64)
  /** For each state, the index of the visited state from which it was generated. */
  parents: Int32Array = new Int32Array(64)
  /**
   * After the lookup, for each state: the index that it was given among the visited states, or a negative number if it
   * had been visited before.
   */
  numbers: Int32Array = new Int32Array(64)
  /**
   * Scratch space for the lookup, which first computes a 64-bit hash of each state. It keeps the high 32 bits here, and
   * the low 32 bits in `numbers` until the result replaces them.
   */
  highs: Int32Array = new Int32Array(64)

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

  /** Returns the offset in `words` at which the state with this index begins. */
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

function copyWithLength(array: Int32Array, length: number): Int32Array {
  const longer = zeros(length)
  longer.set(array)
  return longer
}
