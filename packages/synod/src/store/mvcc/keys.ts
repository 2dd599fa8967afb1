import type { KeyTable } from './key-table.ts'
import type { KeyText } from './key-text.ts'
import type { KeyTree } from './key-tree.ts'
import type { KeyId, Place } from '../key.ts'

/**
 * A description of a key at the time it was looked up. A change (a put or a deletion) is identified by its `Place`,
 * which is its position in the store's revision log.
 */
export interface Key {
  /** The key's bytes, as a string with one character per byte. */
  readonly text: KeyText
  /** The key's newest change. */
  readonly newest: Place
  /** Whether the key exists, meaning that its newest change is not a deletion. */
  readonly exists: boolean
  /** The change that holds its current value, or 0 if the key does not exist. */
  readonly current: Place
}

/** A read-only map of all keys in a store, for tests that inspect it. The store itself uses key IDs. */
export class Keys implements ReadonlyMap<KeyText, Key> {
  private readonly table: KeyTable
  private readonly tree: KeyTree

  constructor(table: KeyTable, tree: KeyTree) {
    this.table = table
    this.tree = tree
  }

  /** The number of keys, including deleted keys that are not yet reclaimed. */
  get size(): number {
    return this.table.size
  }

  has(text: KeyText): boolean {
    // The key ID 0 means that the tree has no such key.
    return this.tree.find(text) !== 0
  }

  get(text: KeyText): Key | undefined {
    const key = this.tree.find(text)
    return key === 0 ? undefined : this.describe(key)
  }

  keys(): MapIterator<KeyText> {
    return this.all().keys()
  }

  values(): MapIterator<Key> {
    return this.all().values()
  }

  entries(): MapIterator<[KeyText, Key]> {
    return this.all().entries()
  }

  [Symbol.iterator](): MapIterator<[KeyText, Key]> {
    return this.entries()
  }

  forEach(visit: (key: Key, text: KeyText, keys: ReadonlyMap<KeyText, Key>) => void, self?: unknown): void {
    for (const [text, key] of this) visit.call(self, key, text, this)
  }

  /** A sorted copy of the current keys. */
  private all(): Map<KeyText, Key> {
    const all = new Map<KeyText, Key>()
    // Scan all keys: from the empty one, with no upper bound. Returning true continues the scan.
    this.tree.scan('', undefined, (key) => {
      all.set(this.table.text(key), this.describe(key))
      return true
    })
    return all
  }

  private describe(key: KeyId): Key {
    const { table } = this
    return { text: table.text(key), newest: table.newest(key), exists: table.exists(key), current: table.current(key) }
  }
}
