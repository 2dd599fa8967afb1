import { expect, test } from 'vitest'
import { allKeys, name, put, storeWith50000Keys, total } from '../../../test/fixtures/store/large-store.ts'
import { bytes } from '../../../test/fixtures/store/text-requests.ts'
import { Store } from '../index.ts'
import type { RangeRequest, RangeResult } from '../index.ts'

// Goal: the cost of a page of results does not grow with the keys that are not on it. Method: in a large store, count
// the keys that a range visits, instead of measuring time. The store's tree holds every key that has any history, even
// a deleted one, so a range may visit keys that do not exist at the revision that it reads.
//
// The large store has the keys `name(0)` to `name(total - 1)`, which are "key000000" to "key049999".

/** Deletes the keys from `from` up to, but not including, `to`. */
function remove(store: Store, from: string, to: string): void {
  store.apply({ type: 'deleteRange', key: bytes(from), rangeEnd: bytes(to), prevKv: false })
}

/** Returns the result, and how many keys were visited. */
function page(store: Store, options: Partial<RangeRequest>): RangeResult & { visited: number } {
  // Wrap both of the tree's scans, to count the keys that they visit.
  let visited = 0
  const { tree } = store
  for (const method of ['scan', 'scanExisting'] as const) {
    const original = tree[method].bind(tree)
    tree[method] = (start, end, visit) =>
      original(start, end, (key) => {
        visited++
        return visit(key)
      })
  }

  const result = store.range({ ...allKeys, ...options })

  // Restore the prototype's methods.
  Reflect.deleteProperty(tree, 'scan')
  Reflect.deleteProperty(tree, 'scanExisting')
  if (result.type === 'error') throw new Error(result.message)
  return { ...result, visited }
}

test('reading one key and the total count visits about two keys, now and at a past revision', () => {
  const store = storeWith50000Keys()
  const { revision } = store

  // After that revision, add 500 keys, delete the last 100, and create one of those again. "kez" sorts after all keys.
  for (let i = 0; i < 500; i++) put(store, `${name(i)}x`)
  remove(store, name(total - 100), 'kez')
  put(store, name(total - 50))

  // The second key is visited to learn whether there are `more`.
  expect(page(store, { limit: 1 })).toMatchObject({ count: total + 500 - 100 + 1, more: true, visited: 2 })
  // At the past revision, the scan also passes over one of the added keys, which lies between the first two.
  expect(page(store, { limit: 1, revision })).toMatchObject({ count: total, more: true, visited: 3 })
  expect(page(store, { countOnly: true, revision })).toMatchObject({ count: total, visited: 0 })

  // A page of ten keys from the last thousand.
  const rest = { key: bytes(name(total - 1000)), limit: 10 }
  expect(page(store, { ...rest, revision })).toMatchObject({ count: 1000, visited: 11 })
  expect(page(store, rest)).toMatchObject({ count: 1000 - 100 + 1, visited: 11 })
})

// To count the keys at a past revision, the store normally takes the current count, and undoes the changes since then.
// That visits no keys. After very many changes, it is cheaper to visit the keys instead.
test('keys are counted one by one if there have been far more changes than keys', () => {
  const store = new Store()
  for (let i = 0; i < 50; i++) put(store, name(i))
  const { revision } = store

  // Write the even keys up to 98 many times, which adds 25 keys. Then delete the first 30, which leaves 45.
  for (let round = 0; round < 50; round++) for (let i = 0; i < 50; i++) put(store, name(2 * i))
  remove(store, name(0), name(30))

  // The page visits 2 keys. The count visits all 75 that are in the tree, including the deleted ones.
  expect(page(store, { limit: 1, revision })).toMatchObject({ count: 50, visited: 2 + 75 })
  expect(page(store, { limit: 1 })).toMatchObject({ count: 45 })
})

test('a read in progress delays only the compactions that follow its start', () => {
  const store = new Store()
  const writeAndCompact = (): void => {
    for (let i = 0; i < 3; i++) put(store, 'a')
    store.apply({ type: 'compact', revision: store.revision, physical: false })
  }
  /** Frees all compacted changes that it may. Returns whether some had to stay, and how many the store's log has. */
  const reclaim = (): { isBlocked: boolean; changes: number } => {
    const isBlocked = store.reclaim(Infinity)
    return { isBlocked, changes: store.log.count }
  }

  // A read calls `hold` to keep the revisions that are readable at its start. So a later compaction frees nothing.
  const releaseFirst = store.log.hold(store.compacted)
  writeAndCompact()
  expect(reclaim()).toEqual({ isBlocked: true, changes: 3 })

  // A second read starts before the first ends, but does not delay that compaction. Only the newest value is left.
  store.log.hold(store.compacted)
  releaseFirst()
  expect(reclaim()).toEqual({ isBlocked: false, changes: 1 })

  // It does delay the next one.
  writeAndCompact()
  expect(reclaim()).toEqual({ isBlocked: true, changes: 4 })
})
