import { hashOf, KeyCache } from './key-cache.ts'
import { sortKeys } from './key-sort.ts'
import type { KeyTable } from './key-table.ts'
import { keyText } from './key-text.ts'
import { KeyTree } from './key-tree.ts'
import type { KeyId } from '../key.ts'

/**
 * Finds a key's ID by its bytes. It combines a sorted tree, which has all keys, with a faster cache, which has most.
 *
 * The tree compares keys as strings (`keyText`), and can also count the keys in a range. The ID 0 means "no key".
 *
 * Restoring a snapshot is a special case. A snapshot does not list its keys in key order, and inserting them into the
 * tree one by one would take half the time of the restore. So a restore _defers_ the ordering:
 *
 * 1. It calls `deferOrder`.
 * 2. It adds all keys. They go into a list and the cache, and the tree gets only those that the cache evicts. So `find`
 *    works meanwhile, but counting does not.
 * 3. It runs `order`, which sorts the list and builds the whole tree in one pass.
 */
export class KeyIndex {
  readonly tree: KeyTree
  /** The records of the keys, which have their bytes. */
  private readonly table: KeyTable
  readonly cache: KeyCache
  /** All keys while ordering is deferred, followed by spare capacity. Undefined at all other times. */
  private unordered: Uint32Array | undefined

  constructor(table: KeyTable) {
    this.table = table
    this.tree = new KeyTree(table)
    this.cache = new KeyCache(table)
  }

  /** Returns 0 if the store does not know the key. */
  find(bytes: Uint8Array): KeyId {
    const hash = hashOf(bytes)
    // The cache answers with an ID, with 0 if it is sure that the key is absent, or with undefined if it cannot tell.
    const cached = this.cache.find(bytes, hash)
    if (cached !== undefined) return cached

    const found = this.tree.find(keyText(bytes))
    if (found !== 0) this.addToCache(found, hash)
    return found
  }

  /** Indexes the key that was just added to the table. If ordering is deferred, the key is only appended to a list. */
  add(key: KeyId, bytes: Uint8Array): void {
    // The list has one item for each key in the table, so the newest key goes at the index `size - 1`.
    if (this.unordered === undefined) this.tree.insert(key, keyText(bytes))
    else this.unordered = withKeyAt(this.unordered, this.table.size - 1, key)
    this.addToCache(key, hashOf(bytes))
  }

  /** Puts the key into the cache, which may evict another one. */
  private addToCache(key: KeyId, hash: number): void {
    const evicted = this.cache.keep(key, hash)
    const treeHasAllKeys = this.unordered === undefined
    if (evicted === 0 || treeHasAllKeys) return

    // While ordering is deferred, the tree is the only other place in which `find` can look for the evicted key.
    const text = this.table.text(evicted)
    if (this.tree.find(text) === 0) this.tree.insert(evicted, text)
  }

  /**
   * A deleted key stays in the index for reads of the past, but the tree counts only keys that exist. Call this after
   * an indexed key was deleted (-1) or created again (1).
   */
  recount(bytes: Uint8Array, change: 1 | -1): void {
    if (this.unordered === undefined) this.tree.recount(keyText(bytes), change)
  }

  /** Removes a deleted key. This reads the key's bytes from the table, so call it before the table frees them. */
  remove(key: KeyId): void {
    const bytes = this.table.view(key)
    this.tree.remove(keyText(bytes))
    this.cache.drop(key, hashOf(bytes))
  }

  /** Defers building the tree. The index must be empty, and no key may be removed until `order` has finished. */
  deferOrder(): void {
    this.unordered = new Uint32Array(16)
  }

  /** Builds the tree of all keys, and yields between short steps. Does nothing unless ordering is deferred. */
  *order(): Generator<void, void> {
    const keys = this.unordered?.subarray(0, this.table.size)
    if (keys === undefined) return

    yield* sortKeys(this.table, keys)
    yield* this.tree.rebuild(keys)
    this.unordered = undefined
  }
}

/** Stores the key at an index. Returns the array, which is a larger copy if the original was full. */
function withKeyAt(keys: Uint32Array, at: number, key: KeyId): Uint32Array {
  let all = keys
  if (at === keys.length) {
    all = new Uint32Array(2 * at)
    all.set(keys)
  }
  all[at] = key
  return all
}
