import { lowestBit } from './bits.ts'
import { PairMap } from './pair-map.ts'

/**
 * A permutation of the nodes, applied to a state of the model checker.
 *
 * A state is an array of integers. It begins with _slots_. Each slot holds the ID of a _component_, such as one node's
 * state. The rest is a bit set, with one bit for each _item_, such as a message in flight. Swapping the nodes a and b
 * swaps their slots, and also changes every component and item that mentions either name.
 */
export interface Renaming {
  /** Returns the slot to which this slot's component moves. */
  slot(slot: number): number
  /** Returns the new ID of the component with this ID, which is in this slot. */
  component(id: number, slot: number): number
  /** Returns the new ID of the item with this ID. */
  item(id: number): number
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
  /** Caches the results of `Renaming.component`, by renaming, slot and original ID. */
  private readonly componentCache = new PairMap()
  /** Caches the results of `Renaming.item`, by renaming and original ID. */
  private readonly itemCache = new PairMap()
  /** A reused buffer for the smallest version of the state so far. */
  private least = new Int32Array(0)
  /** A reused buffer for the version that is being built, and then compared with `least`. */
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
      if (!this.isRenamedSmaller()) continue

      // Swap the buffers, which avoids a copy.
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
      this.renamed[renaming.slot(slot)] = this.renamedComponent(renaming, renamingIndex, slot, state[slot] ?? 0)

    for (let word = slots; word < state.length; word++) {
      // Visit the set bits from the lowest. `bits &= bits - 1` clears the lowest one.
      for (let bits = state[word] ?? 0; bits !== 0; bits &= bits - 1) {
        const item = 32 * (word - slots) + lowestBit(bits)
        this.setItemBit(this.renamedItem(renaming, renamingIndex, item))
      }
    }
  }

  /** Returns the renamed ID of a slot's value. The cache returns -1 if it has no entry yet. */
  private renamedComponent(renaming: Renaming, renamingIndex: number, slot: number, id: number): number {
    // The cache takes two integers as its key, so the renaming and the slot are combined into one.
    const key = renamingIndex * this.slots + slot
    const known = this.componentCache.get(key, id)
    if (known >= 0) return known

    const renamed = renaming.component(id, slot)
    this.componentCache.set(key, id, renamed)
    return renamed
  }

  private renamedItem(renaming: Renaming, renamingIndex: number, item: number): number {
    const known = this.itemCache.get(renamingIndex, item)
    if (known >= 0) return known

    const renamed = renaming.item(item)
    this.itemCache.set(renamingIndex, item, renamed)
    return renamed
  }

  /** Sets an item's bit in `renamed`. Renaming can create a new item, so both buffers may have to grow. */
  private setItemBit(item: number): void {
    const word = this.slots + (item >>> 5)
    if (word >= this.renamed.length) {
      this.renamed = widened(this.renamed, word + 1)
      this.least = widened(this.least, word + 1)
    }
    this.renamed[word] = (this.renamed[word] ?? 0) | (1 << (item & 31))
  }

  /** Whether `renamed` is lexicographically smaller than `least`. */
  private isRenamedSmaller(): boolean {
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
  const last = count - 1
  return permutations(count - 1).flatMap((order) =>
    Array.from({ length: count }, (_, i) => order.toSpliced(last - i, 0, last)),
  )
}
