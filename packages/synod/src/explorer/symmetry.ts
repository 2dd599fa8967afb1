import { lowestBit } from './bits.ts'
import { PairMap } from './pair-map.ts'

/**
 * A permutation of the nodes, applied to a model checker state. Such a state begins with _slots_, each holding the ID
 * of a value (a _component_), and ends with a bit set that has one bit for each _item_, such as a message in flight.
 */
export interface Renaming {
  /** The new slot of a value. */
  slot(slot: number): number
  /** Returns the ID of a slot's value after renaming. */
  component(number: number, slot: number): number
  /** Returns the ID of an item in the bit set, such as a message, after renaming. */
  item(number: number): number
}

/**
 * Symmetry reduction: represents all states that differ only in node names by one of them, the smallest of their
 * renamings. It tries every renaming, which is affordable because models have few nodes. Sorting the nodes by one field
 * would be faster, but would make the number of states depend on the search order.
 */
export class Symmetry {
  /** The number of slots in a state. The bit set of items follows them. */
  private readonly slots: number
  private readonly renamings: readonly Renaming[]
  /** Caches the IDs of renamed values, by renaming, slot and original ID. */
  private readonly components = new PairMap()
  private readonly items = new PairMap()
  /** Reused buffers for the smallest renaming so far, and for the one that is compared with it. */
  private least = new Int32Array(0)
  private renamed = new Int32Array(0)

  constructor(slots: number, renamings: readonly Renaming[]) {
    this.slots = slots
    this.renamings = renamings
  }

  /** Returns the smallest renaming of a state. The next call reuses the array. */
  canonical(state: Int32Array): Int32Array {
    if (this.least.length < state.length) this.least = new Int32Array(state.length)
    this.least.set(state)
    this.least.fill(0, state.length)

    for (let i = 0; i < this.renamings.length; i++) {
      this.rename(state, i)
      if (!this.isLess()) continue

      const spare = this.least
      this.least = this.renamed
      this.renamed = spare
    }
    return this.least
  }

  /** Writes the state under the renaming with this index to `renamed`. */
  private rename(state: Int32Array, renamingIndex: number): void {
    const { slots } = this
    const renaming = this.renamings[renamingIndex]
    if (renaming === undefined) return

    if (this.renamed.length < this.least.length) this.renamed = new Int32Array(this.least.length)
    this.renamed.fill(0)

    for (let slot = 0; slot < slots; slot++)
      this.renamed[renaming.slot(slot)] = this.component(renaming, renamingIndex, slot, state[slot] ?? 0)

    for (let word = slots; word < state.length; word++)
      for (let bits = state[word] ?? 0; bits !== 0; bits &= bits - 1) {
        const item = 32 * (word - slots) + lowestBit(bits)
        this.set(this.item(renaming, renamingIndex, item))
      }
  }

  /** Returns the renamed ID of a slot's value. The cache returns -1 if it has no entry yet. */
  private component(renaming: Renaming, renamingIndex: number, slot: number, number: number): number {
    const key = renamingIndex * this.slots + slot
    const known = this.components.get(key, number)
    if (known >= 0) return known

    const renamed = renaming.component(number, slot)
    this.components.set(key, number, renamed)
    return renamed
  }

  private item(renaming: Renaming, renamingIndex: number, item: number): number {
    const known = this.items.get(renamingIndex, item)
    if (known >= 0) return known

    const renamed = renaming.item(item)
    this.items.set(renamingIndex, item, renamed)
    return renamed
  }

  /** Sets an item's bit. Renaming can create a new item, so the arrays may have to grow. */
  private set(item: number): void {
    const word = this.slots + (item >>> 5)
    if (word >= this.renamed.length) {
      this.renamed = widened(this.renamed, word + 1)
      this.least = widened(this.least, word + 1)
    }
    this.renamed[word] = (this.renamed[word] ?? 0) | (1 << (item & 31))
  }

  /** Whether `renamed` is lexicographically smaller than `least`. */
  private isLess(): boolean {
    const { renamed, least } = this
    for (let i = 0; i < least.length; i++) {
      const difference = (renamed[i] ?? 0) - (least[i] ?? 0)
      if (difference !== 0) return difference < 0
    }
    return false
  }
}

/** A longer array with the same contents. */
export function widened(words: Int32Array, length: number): Int32Array<ArrayBuffer> {
  const wide = new Int32Array(length)
  wide.set(words)
  return wide
}

/** All permutations of `count` elements, starting with the identity. */
export function permutations(count: number): number[][] {
  if (count === 0) return [[]]

  // Insert the last element at each position of each shorter permutation, from the end to the front.
  return permutations(count - 1).flatMap((order) =>
    Array.from({ length: count }, (_, i) => [
      ...order.slice(0, count - 1 - i),
      count - 1,
      ...order.slice(count - 1 - i),
    ]),
  )
}
