import { isError } from '../../core/index.ts'
import { hashOf } from './key-cache.ts'
import type { Operation } from '../operations/operation-types.ts'
import type { Store } from '../store.ts'

// Speeds up a batch of puts by loading their memory into the CPU caches beforehand. This never changes a result.
//
// A put to a known key makes three reads, each of which needs the result of the one before: the key's bucket in the
// hash table, the key's record, and the key's newest change. In a large store, each read misses the CPU caches, and the
// CPU waits three times per put. If one loop makes the same read for many puts, the CPU can overlap those waits.
//
// JavaScript has no prefetch instruction, so the code really reads the memory. It combines the words that it reads and
// stores the result in `table.prefetched`, only so that V8 cannot remove the reads as useless.

/** The number of keys from which prefetching is used. A store with fewer keys fits in the CPU caches. */
export const prefetchFrom = 4096

/** Loads the memory that these operations are about to read. `ReplicatedStore` calls it before it applies them. */
export function prefetch(store: Store, operations: readonly (Operation | Error)[]): void {
  const { table, log } = store
  const { cache } = store.index
  if (table.size < prefetchFrom || operations.length < 2) return

  // `| 0` stores each hash as a signed 32-bit integer, which V8 handles faster. `>>> 0` below makes it unsigned again.
  const hashes: number[] = []
  for (const operation of operations) {
    const key = isError(operation) ? undefined : firstKeyOf(operation)
    if (key !== undefined) hashes.push(hashOf(key) | 0)
  }

  // First, read each key's bucket.
  let wordsRead = 0
  for (const hash of hashes) wordsRead ^= cache.firstIn(hash)

  // Second, read each key's record. `guess` returns the ID that the bucket has for the hash, or 0, which is harmless.
  const keys = hashes.map((hash) => cache.guess(hash >>> 0))
  for (const key of keys) table.prefetch(key)

  // Third, read each key's newest change. A place is a change's position in the revision log, or 0 for an absent key.
  const places = keys.map((key) => table.current(key)).filter((place) => place !== 0)
  const pages = places.map((place) => log.pageOf(place))
  for (let i = 0; i < pages.length; i++) wordsRead ^= pages[i]?.prefetch(places[i] ?? 0) ?? 0
  table.prefetched ^= wordsRead
}

/** The key to prefetch: that of a put, or of a transaction's first comparison. Undefined for other operations. */
function firstKeyOf(operation: Operation): Uint8Array | undefined {
  // A `caller` operation wraps another one, and names the user who sent it.
  if (operation.type === 'caller') return firstKeyOf(operation.operation)
  if (operation.type === 'txn') return operation.compare[0]?.key
  return operation.type === 'put' ? operation.key : undefined
}
