import type { KeyTable } from './key-table.ts'
import type { KeyText } from './key-text.ts'
import type { KeyTree } from './key-tree.ts'
import type { KeyId, Place } from '../key.ts'
import type { RevisionLog } from './revisions.ts'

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
  /**
   * The key's newest change that `isBefore` accepts, or 0 if there is none.
   *
   * @deprecated Use `Store.range` with a revision.
   */
  last(isBefore: (place: Place) => boolean): Place
}

/** A read-only map of all keys in a store, for programs that inspect it. The store itself uses key IDs. */
export class Keys implements ReadonlyMap<KeyText, Key> {
  private readonly table: KeyTable
  private readonly tree: KeyTree
  private readonly log: RevisionLog

  constructor(table: KeyTable, tree: KeyTree, log: RevisionLog) {
    this.log = log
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
    const { table, log } = this
    const newest = table.newest(key)
    const described = { text: table.text(key), newest, exists: table.exists(key), current: table.current(key) }

    // A function cannot be cloned or compared. `defineProperty` makes it non-enumerable, so that it is left out of
    // both.
    const last: Key['last'] = (isBefore) => findChange(log, newest, isBefore)
    return Object.defineProperty(described, 'last', { value: last }) as Key
  }
}

/** Follows a key's changes from `newest` to older ones, and returns the first that `accepts` accepts, or else 0. */
function findChange(log: RevisionLog, newest: Place, accepts: (place: Place) => boolean): Place {
  let place = newest
  // `find` returns the page of the log that has the change, or undefined if the log no longer has it.
  let page = log.find(place)
  while (page !== undefined) {
    if (accepts(place)) return place
    place = page.older(place)
    page = log.find(place)
  }
  return 0
}
