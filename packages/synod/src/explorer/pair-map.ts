import { zeros } from './memory.ts'

/**
 * Maps a pair of integers to a non-negative integer, for the model checker's caches. It is read tens of millions of
 * times, so it is a hash table with linear probing in one typed array.
 */
export class PairMap {
  /** Each slot takes three integers: the two keys, and the value plus 1. Adding 1 leaves 0 to mark an empty slot. */
  private slots = new Int32Array(3 * 256)
  /** The number of slots is a power of two, and this is one less. So `hash & mask` is the position of a slot. */
  private mask = 255
  private count = 0

  get size(): number {
    return this.count
  }

  /** Returns -1 if there is no entry. */
  get(a: number, b: number): number {
    const { slots, mask } = this
    for (let at = hash(a, b) & mask; ; at = (at + 1) & mask) {
      const slot = 3 * at
      const valuePlusOne = slots[slot + 2] ?? 0
      // The search ends at the entry or at an empty slot, for which the result is 0 - 1.
      if (valuePlusOne === 0 || (slots[slot] === a && slots[slot + 1] === b)) return valuePlusOne - 1
    }
  }

  /** Adds an entry, which must not exist yet. */
  set(a: number, b: number, value: number): void {
    this.count++
    // The table is kept less than half full.
    if (2 * this.count > this.mask) this.grow()
    this.put(a, b, value + 1)
  }

  private put(a: number, b: number, valuePlusOne: number): void {
    const { slots, mask } = this
    let at = hash(a, b) & mask
    while (slots[3 * at + 2] !== 0) at = (at + 1) & mask
    slots[3 * at] = a
    slots[3 * at + 1] = b
    slots[3 * at + 2] = valuePlusOne
  }

  private grow(): void {
    const old = this.slots
    this.slots = zeros(2 * old.length)
    this.mask = 2 * this.mask + 1
    for (let slot = 0; slot < old.length; slot += 3) {
      const valuePlusOne = old[slot + 2] ?? 0
      if (valuePlusOne !== 0) this.put(old[slot] ?? 0, old[slot + 1] ?? 0, valuePlusOne)
    }
  }
}

/** The factors are arbitrary, apart from having well-mixed bits. */
function hash(a: number, b: number): number {
  const mixed = Math.imul(a, 0x9e3779b1) + Math.imul(b, 0x85ebca6b)
  return mixed ^ (mixed >>> 15)
}
