import type { Batch } from './batch.ts'
import { zeros } from './memory.ts'

/**
 * The set of visited states, stored as 64-bit fingerprints in an open-addressing hash table. JavaScript's `Set` is
 * limited to 16,777,216 elements, at 56 bytes each. Two states with the same fingerprint would count as one, and
 * `collisionBound` gives the probability of that.
 */
export class Fingerprints {
  private readonly seed: number
  /** Triples of the fingerprint's two halves and the state's index plus 1, which is 0 in an empty slot. */
  private slots = new Int32Array(3 * 1024)
  /** The number of slots minus 1. That number is a power of two, so `& mask` turns a hash into a slot. */
  private mask = 1023
  private count = 0
  /** The two halves of the fingerprint that `hash` computed last. Returning them would allocate. */
  private high = 0
  private low = 0
  /** Stores the result of the prefetching reads, so that the JIT compiler cannot eliminate them. */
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
   * Returns the index of a new state, or the complement (`~`) of a known state's index. If it throws `OutOfMemory`, the
   * set is unchanged.
   */
  add(state: Int32Array): number {
    this.reserve(1)
    this.hash(state, 0, state.length)
    return this.probe(this.high, this.low, true)
  }

  /** Returns a state's index, or -1 if it is not in the set. */
  find(state: Int32Array): number {
    this.hash(state, 0, state.length)
    const found = this.probe(this.high, this.low, false)
    // `probe` returns a known index as its complement.
    return found < 0 ? ~found : -1
  }

  /**
   * Calls `add` for each state of a batch, and writes the results to `batch.numbers`. Nearly every lookup misses the
   * CPU cache, so all slots are read first, which lets the memory accesses overlap.
   */
  addAll(batch: Batch): void {
    this.reserve(batch.count)
    const { slots, mask } = this
    let read = 0

    // Hash all states. `numbers` holds the low halves until the lookups replace them.
    for (let i = 0; i < batch.count; i++) {
      const from = i === 0 ? 0 : (batch.ends[i - 1] ?? 0)
      this.hash(batch.words, from, batch.ends[i] ?? 0)
      batch.numbers[i] = this.low
      batch.highs[i] = this.high
    }

    // Prefetch the slots.
    for (let i = 0; i < batch.count; i++) read |= slots[3 * ((batch.numbers[i] ?? 0) & mask) + 2] ?? 0
    this.prefetched = read

    for (let i = 0; i < batch.count; i++)
      batch.numbers[i] = this.probe(batch.highs[i] ?? 0, batch.numbers[i] ?? 0, true)
  }

  /** Grows the table above a load factor of 5/8, where probing becomes slow. */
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

  /**
   * Looks for a fingerprint by linear probing. Returns the complement (`~`) of its index if it is known. Otherwise it
   * returns the next free index, and inserts the fingerprint if `adds` is set.
   */
  private probe(high: number, low: number, adds: boolean): number {
    const { slots, mask } = this
    let at = low & mask
    for (;;) {
      const slot = 3 * at
      const indexPlusOne = slots[slot + 2] ?? 0
      if (indexPlusOne === 0) {
        if (!adds) return this.count
        slots[slot] = high
        slots[slot + 1] = low
        slots[slot + 2] = ++this.count
        return this.count - 1
      }
      if (slots[slot] === high && slots[slot + 1] === low) return ~(indexPlusOne - 1)
      at = (at + 1) & mask
    }
  }

  private grow(): void {
    const old = this.slots
    this.slots = zeros(2 * old.length)
    this.mask = 2 * this.mask + 1

    const { slots, mask } = this
    for (let i = 0; i < old.length; i += 3) {
      if (old[i + 2] === 0) continue
      let at = (old[i + 1] ?? 0) & mask
      while (slots[3 * at + 2] !== 0) at = (at + 1) & mask
      slots[3 * at] = old[i] ?? 0
      slots[3 * at + 1] = old[i + 1] ?? 0
      slots[3 * at + 2] = old[i + 2] ?? 0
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
