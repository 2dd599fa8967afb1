import type { NodeId } from '../../../core/index.ts'
import type { Check } from '../../../simulator/index.ts'
import type { ReplicatedStore } from '../../../store/index.ts'

/**
 * Checks, at the end of a simulated run, that members' stores have the same hash if they are at the same revision and
 * compaction.
 */
export function checkStoresAgree(stores: readonly (readonly [NodeId, ReplicatedStore])[], check: Check): void {
  const hashByProgress = new Map<string, string>()

  for (const [id, { store }] of stores) {
    const hash = hashOf(store)
    if (hash === undefined) continue

    // Two stores can be compared only if they have got equally far. Only then is the check put to the test.
    const progress = `${store.revision} compacted ${store.compacted}`
    if (hashByProgress.has(progress)) check.markInForce()

    const expected = hashByProgress.get(progress) ?? hash
    hashByProgress.set(progress, expected)
    if (hash !== expected) check.fail(`at revision ${progress}, the state of ${id} differs from that of other members`)
  }
}

/** Returns the hash of a store's contents as text, or undefined if the store responds with an error. */
function hashOf(store: ReplicatedStore['store']): string | undefined {
  const newestRevision = 0
  const hashing = store.hashKv(newestRevision)
  const isError = 'type' in hashing
  if (isError) return undefined

  // The hash is computed in steps, and only the last step returns it.
  let hash: number | undefined
  while (hash === undefined) hash = hashing.step(1024 * 1024)
  return `${hash}`
}
