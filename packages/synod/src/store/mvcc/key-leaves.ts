import type { KeyTable } from './key-table.ts'
import type { KeyText } from './key-text.ts'
import type { KeyId } from '../key.ts'

/** How many keys a leaf can hold. */
export const leafCapacity = 64
const leavesPerBlock = 1024

/**
 * A leaf of the `KeyTree`, with the IDs of up to 64 keys in key order. The `KeyTable` has each key's bytes, and knows
 * whether the key _exists_. A key that was deleted does not exist, but stays in its leaf for reads of the past.
 */
export class Leaf {
  /** An array that many leaves share. This leaf owns the `leafCapacity` elements that begin at `offset`. */
  readonly ids: Uint32Array
  readonly offset: number
  /** How many keys the leaf holds, including deleted ones. */
  length = 0
  /** How many of its keys exist, that is, are not deleted. */
  count = 0

  constructor(ids: Uint32Array, offset: number) {
    this.ids = ids
    this.offset = offset
  }

  at(index: number): KeyId {
    return this.ids[this.offset + index] ?? 0
  }

  /** The index at which the key `text` is or would be inserted, which is the number of smaller keys in the leaf. */
  indexFor(table: KeyTable, text: KeyText): number {
    let low = 0
    let high = this.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (table.compare(this.at(middle), text) < 0) low = middle + 1
      else high = middle
    }
    return low
  }

  /** Returns the key's ID. If the key is not in this leaf, returns 0, which is never an ID. */
  find(table: KeyTable, text: KeyText): KeyId {
    const index = this.indexFor(table, text)
    const found = index < this.length ? this.at(index) : 0
    return found !== 0 && table.compare(found, text) === 0 ? found : 0
  }

  /** Inserts a key that exists, so both `length` and `count` grow. */
  insert(index: number, key: KeyId): void {
    const at = this.offset + index
    this.ids.copyWithin(at + 1, at, this.offset + this.length)
    this.ids[at] = key
    this.length++
    this.count++
  }

  /** Fills an empty leaf with sorted keys. */
  fill(keys: Uint32Array, table: KeyTable): void {
    this.ids.set(keys, this.offset)
    this.length = keys.length
    for (let i = 0; i < keys.length; i++) if (table.exists(this.at(i))) this.count++
  }

  /** Removes a key that is already deleted. `count` does not include it, and so stays the same. */
  remove(index: number): void {
    const at = this.offset + index
    this.ids.copyWithin(at, at + 1, this.offset + this.length)
    this.length--
  }

  /** Moves the keys from `index` onward to the end of another leaf. */
  moveTo(other: Leaf, index: number, table: KeyTable): void {
    const from = this.offset + index
    const end = this.offset + this.length
    const to = other.offset + other.length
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

/**
 * Allocates leaves. To avoid one small array per leaf, it cuts them from large arrays (blocks). Each block is twice as
 * large as the one before, up to `leavesPerBlock` leaves.
 */
export class LeafPool {
  private block = new Uint32Array(leafCapacity)
  /** How many leaves of the current block have been handed out. */
  private used = 0
  private readonly freed: Leaf[] = []

  /** Returns an empty leaf, in the memory of a freed one if there is any. */
  take(): Leaf {
    const freed = this.freed.pop()
    if (freed !== undefined) return new Leaf(freed.ids, freed.offset)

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
