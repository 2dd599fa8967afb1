import type { Batch } from './batch.ts'
import { zeros } from './memory.ts'

/**
 * The set of states that a search has visited. Each gets an index, in the order in which it was added.
 *
 * JavaScript's `Set` is limited to 16,777,216 elements, at 56 bytes each. This class stores only a "fingerprint" of
 * each state, a 64-bit hash, in an open-addressing hash table. Two states with the same fingerprint would count as one,
 * and `collisionBound` gives the probability of that.
 */
export class Fingerprints {
  private readonly seed: number
  /**
   * The table. Each slot takes three integers: the fingerprint's high half, its low half, and the state's index plus 1.
   * Adding 1 leaves 0 to mark an empty slot.
   */
  private slots = new Int32Array(3 * 1024)
  /** The number of slots is a power of two, and this is one less. So `hash & mask` is the position of a slot. */
  private mask = 1023
  private count = 0
  /** The two halves of the fingerprint that `hash` computed last. Returning them would allocate. */
  private high = 0
  private low = 0
  /**
   * `addAll` reads memory only to bring it into the CPU cache. It stores what it has read here, because the JIT
   * compiler would otherwise remove those reads. Nothing reads this field, which TypeScript forbids for a private one.
   */
  protected prefetched = 0

  /**
   * Each seed selects a different hash function. Equal state counts for two seeds are strong evidence against a
   * collision.
   */
  constructor(seed = 0) {
    this.seed = seed
  }

  get size(): number {
    return this.count
  }

  /** The size in bytes. */
  get bytes(): number {
    return this.slots.byteLength
  }

  /**
   * Adds a state. If the state is new, returns its index. If it was known, returns the complement (`~`) of its index,
   * which is negative. If this method throws `OutOfMemory`, the set is unchanged.
   */
  add(state: Int32Array): number {
    this.reserve(1)
    this.hash(state, 0, state.length)
    return this.insert(this.high, this.low)
  }

  /** Returns a state's index, or -1 if it is not in the set. */
  find(state: Int32Array): number {
    this.hash(state, 0, state.length)
    const indexPlusOne = this.slots[this.probe(this.high, this.low) + 2] ?? 0
    return indexPlusOne - 1
  }

  /**
   * Does what `add` does for each state of a batch, and writes the results to `batch.numbers`. The batch holds its
   * states back to back in `words`, and `ends` says where each one ends.
   *
   * Nearly every lookup misses the CPU cache. So this method first reads the slots of all states, which lets the memory
   * accesses overlap.
   */
  addAll(batch: Batch): void {
    this.reserve(batch.count)
    const { slots, mask } = this

    // Hash all states. `numbers` holds the low halves until the lookups replace them.
    for (let i = 0; i < batch.count; i++) {
      this.hash(batch.words, batch.from(i), batch.ends[i] ?? 0)
      batch.numbers[i] = this.low
      batch.highs[i] = this.high
    }

    // Prefetch the slot at which each lookup begins.
    let touched = 0
    for (let i = 0; i < batch.count; i++) {
      const position = (batch.numbers[i] ?? 0) & mask
      touched |= slots[3 * position + 2] ?? 0
    }
    this.prefetched = touched

    for (let i = 0; i < batch.count; i++) batch.numbers[i] = this.insert(batch.highs[i] ?? 0, batch.numbers[i] ?? 0)
  }

  /** Makes room for `more` states. The table is kept at most 5/8 full, because probing is slow beyond that. */
  private reserve(more: number): void {
    while (8 * (this.count + more) > 5 * (this.mask + 1)) this.grow()
  }

  /**
   * Hashes the words from `from` up to `to` into `high` and `low`. Trailing zeros are ignored, because states grow
   * longer during a search, and a padded state must equal the original.
   */
  private hash(words: Int32Array, from: number, to: number): void {
    let end = to
    while (end > from && words[end - 1] === 0) end--

    // Each half has its own mixing function. The constants are arbitrary, apart from having well-mixed bits.
    let high = this.seed ^ 0x243f6a88
    let low = this.seed ^ 0x13198a2e
    for (let i = from; i < end; i++) {
      const word = words[i] ?? 0
      high = Math.imul(high ^ word, 0xcc9e2d51)
      high ^= high >>> 15
      low = Math.imul(((low << 13) | (low >>> 19)) + word, 0x85ebca6b)
      low ^= low >>> 13
    }

    this.high = finalize(high ^ (end - from))
    this.low = finalize(low + Math.imul(this.high, 0x9e3779b1))
  }

  /** Adds a fingerprint unless it is known, and returns what `add` does. */
  private insert(high: number, low: number): number {
    const { slots } = this
    const slot = this.probe(high, low)
    const indexPlusOne = slots[slot + 2] ?? 0
    if (indexPlusOne !== 0) return ~(indexPlusOne - 1)

    const index = this.count++
    slots[slot] = high
    slots[slot + 1] = low
    slots[slot + 2] = index + 1
    return index
  }

  /** Returns the offset in `slots` of the fingerprint's slot, or else of the empty slot where it belongs. */
  private probe(high: number, low: number): number {
    const { slots, mask } = this
    for (let position = low & mask; ; position = (position + 1) & mask) {
      const slot = 3 * position
      const isEmpty = (slots[slot + 2] ?? 0) === 0
      if (isEmpty || (slots[slot] === high && slots[slot + 1] === low)) return slot
    }
  }

  /** Doubles the table, and moves each entry to the first free slot from its new position. */
  private grow(): void {
    const old = this.slots
    this.slots = zeros(2 * old.length)
    this.mask = 2 * this.mask + 1

    const { slots, mask } = this
    for (let i = 0; i < old.length; i += 3) {
      if (old[i + 2] === 0) continue
      let position = (old[i + 1] ?? 0) & mask
      while (slots[3 * position + 2] !== 0) position = (position + 1) & mask
      slots[3 * position] = old[i] ?? 0
      slots[3 * position + 1] = old[i + 1] ?? 0
      slots[3 * position + 2] = old[i + 2] ?? 0
    }
  }
}

/** MurmurHash3's finalizer, in which each input bit flips about half of the output bits. */
function finalize(hash: number): number {
  let mixed = hash ^ (hash >>> 16)
  mixed = Math.imul(mixed, 0x85ebca6b)
  mixed ^= mixed >>> 13
  mixed = Math.imul(mixed, 0xc2b2ae35)
  return mixed ^ (mixed >>> 16)
}

/** An upper bound on the probability of a fingerprint collision among this many states, assuming a random hash. */
export function collisionBound(states: number): number {
  return (states * states) / 2 / 2 ** 64
}
