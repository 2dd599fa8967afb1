import type { KeyTable } from './key-table.ts'
import type { KeyText } from './key-text.ts'
import type { KeyId } from '../key.ts'

/** How many keys a leaf can hold. */
export const leafCapacity = 64
const leavesPerBlock = 1024

/**
 * A leaf of the `KeyTree`, with the IDs of up to 64 keys in key order. Deleted keys stay in their leaf until their
 * history is reclaimed, so `length` counts all keys and `count` only the existing ones.
 */
export class Leaf {
  /** The key IDs of this leaf and of the others that share the allocation. */
  readonly ids: Uint32Array
  /** The offset of this leaf's part of `ids`. */
  readonly from: number
  /** How many keys the leaf holds, including deleted ones. */
  length = 0
  /** How many of its keys exist, that is, are not deleted. */
  count = 0

  constructor(ids: Uint32Array, from: number) {
    this.ids = ids
    this.from = from
  }

  at(index: number): KeyId {
    return this.ids[this.from + index] ?? 0
  }

  /** The index at which the key `text` is or would be inserted, which is the number of smaller keys in the leaf. */
  placeOf(table: KeyTable, text: KeyText): number {
    let low = 0
    let high = this.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (table.compare(this.at(middle), text) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Returns the key's ID, or 0 if it is not in this leaf. */
  find(table: KeyTable, text: KeyText): KeyId {
    const index = this.placeOf(table, text)
    const found = index < this.length ? this.at(index) : 0
    return found !== 0 && table.compare(found, text) === 0 ? found : 0
  }

  /** Inserts a key that exists, so both `length` and `count` grow. */
  insert(index: number, key: KeyId): void {
    const at = this.from + index
    this.ids.copyWithin(at + 1, at, this.from + this.length)
    this.ids[at] = key
    this.length++
    this.count++
  }

  /** Fills an empty leaf with sorted keys. */
  fill(keys: Uint32Array, table: KeyTable): void {
    this.ids.set(keys, this.from)
    this.length = keys.length
    for (let i = 0; i < keys.length; i++) if (table.exists(this.at(i))) this.count++
  }

  /** Removes a key that is already deleted. `count` does not include it, and so stays the same. */
  remove(index: number): void {
    const at = this.from + index
    this.ids.copyWithin(at, at + 1, this.from + this.length)
    this.length--
  }

  /** Moves the keys from `index` onward to the end of another leaf. */
  moveTo(other: Leaf, index: number, table: KeyTable): void {
    const from = this.from + index
    const end = this.from + this.length
    const to = other.from + other.length
    other.ids.set(this.ids.subarray(from, end), to)

    // Count the existing keys among those that move. If the leaf has no deleted key, that is all of them.
    let existing = 0
    if (this.count === this.length) existing = end - from
    else for (let i = index; i < this.length; i++) existing += Number(table.exists(this.at(i)))

    other.length += end - from
    other.count += existing
    this.length = index
    this.count -= existing
  }
}

/** Allocates leaves in blocks, which are arrays that many leaves share. Block sizes double up to `leavesPerBlock`. */
export class Leaves {
  private block = new Uint32Array(leafCapacity)
  /** How many leaves of the current block have been handed out. */
  private used = 0
  private readonly freed: Leaf[] = []

  /** Returns an empty leaf, in the memory of a freed one if there is any. */
  take(): Leaf {
    const freed = this.freed.pop()
    if (freed !== undefined) return new Leaf(freed.ids, freed.from)

    const leavesInBlock = this.block.length / leafCapacity
    if (this.used === leavesInBlock) {
      this.block = new Uint32Array(leafCapacity * Math.min(leavesPerBlock, 2 * leavesInBlock))
      this.used = 0
    }

    return new Leaf(this.block, leafCapacity * this.used++)
  }

  free(leaf: Leaf): void {
    this.freed.push(leaf)
  }
}
