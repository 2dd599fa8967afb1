import { zeros } from './memory.ts'

/**
 * A buffer of the states that a search has generated, but not yet looked up in its set of visited states. Looking up
 * many states together is faster (see `Fingerprints.addAll`).
 */
export class Batch {
  count = 0
  /** The states, one after the other. */
  words: Int32Array = new Int32Array(1024)
  /** The end offset of each state. */
  ends: Int32Array = new Int32Array(64)
  /**
   * For each state, the result of its lookup: its index if it is new, or else a negative number. During the lookup, it
   * holds the low half of the fingerprint, which is the state's 64-bit hash.
   */
  numbers: Int32Array = new Int32Array(64)
  /** The high half of each state's fingerprint. */
  highs: Int32Array = new Int32Array(64)
  /** For each state, the index of the visited state from which it was generated. */
  parents: Int32Array = new Int32Array(64)

  clear(): void {
    this.count = 0
  }

  push(state: Int32Array, parent: number): void {
    const from = this.from(this.count)
    const to = from + state.length
    if (to > this.words.length) this.words = longer(this.words, 2 * to)
    if (this.count === this.ends.length) this.lengthen()

    const { words } = this
    for (let i = 0; i < state.length; i++) words[from + i] = state[i] ?? 0
    this.parents[this.count] = parent
    this.ends[this.count++] = to
  }

  /** Returns the offset in `words` at which a state begins. */
  from(index: number): number {
    return index === 0 ? 0 : (this.ends[index - 1] ?? 0)
  }

  private lengthen(): void {
    const length = 2 * this.ends.length
    this.ends = longer(this.ends, length)
    this.numbers = longer(this.numbers, length)
    this.highs = longer(this.highs, length)
    this.parents = longer(this.parents, length)
  }
}

function longer(words: Int32Array, length: number): Int32Array {
  const long = zeros(length)
  long.set(words)
  return long
}
