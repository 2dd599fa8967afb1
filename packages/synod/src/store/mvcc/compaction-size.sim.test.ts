import { expect, test } from 'vitest'
import {
  bytes,
  compact,
  everything,
  put,
  reclaimAll,
  remove,
  storeWithHistory,
} from '../../../test/fixtures/store/compacted-history.ts'
import { alarmTypes, Store, type OperationResult } from '../index.ts'
import { changeOverhead } from './revisions.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'

// After a compaction, `store.reclaim(pages)` frees the obsolete changes, a few pages of the log at a time. These tests
// check that it frees all of them, and that the store's size stays exact. `storeWithHistory` has 10,000 changes to the
// key `hot`, some long-lived keys (`stays…`) and many deleted ones (`goes…`).

test('everything that a compaction makes obsolete is freed', () => {
  const store = storeWithHistory()
  compact(store, store.revision)

  const pagesPerStep = 2
  reclaimAll(store, pagesPerStep)

  // The store must equal one that only ever had the remaining keys. The history leaves a `stays` key from every 700th
  // step, the last value of `hot`, and goes9999, which it had no time to delete.
  const fresh = new Store()
  for (let i = 0; i < 10_000; i += 700) put(fresh, `stays${i}`, 'x'.repeat(5 * i))
  put(fresh, 'hot', '9999')
  put(fresh, 'goes9999')
  expect(store.sizeBytes).toBe(fresh.sizeBytes)
  expect(store.heapBytes).toBe(fresh.heapBytes)
  expect(store.keys.size).toBe(fresh.keys.size)

  const values = (of: Store): unknown => {
    const range = of.range(everything)
    return range.type === 'error' ? range : range.kvs.map((kv) => [kv.key, kv.value])
  }
  expect(values(store)).toEqual(values(fresh))

  let keysInTree = 0
  store.tree.scan('', undefined, () => {
    keysInTree++
    return true
  })
  expect(keysInTree).toBe(fresh.keys.size)
})

test('compactions that arrive faster than they are reclaimed all complete', () => {
  const store = storeWithHistory()
  const size = store.sizeBytes

  // Each compaction gets only one step of reclaiming before the next one arrives.
  for (let revision = 1000; revision <= store.revision; revision += 37) {
    expect(compact(store, revision).type).toBe('compact')
    store.reclaim(1)
    put(store, 'hot')
  }
  compact(store, store.revision - 1000)
  store.reclaim(1)
  compact(store, store.revision)
  reclaimAll(store)

  // Only the current pairs are left.
  expect(store.sizeBytes).toBeLessThan(size)
  const left = store.range({ ...everything, revision: store.revision })
  expect(left).toMatchObject({ count: store.keys.size })
  const fresh = new Store()
  if (left.type === 'range')
    for (const kv of left.kvs) put(fresh, String.fromCharCode(...kv.key), String.fromCharCode(...kv.value))
  expect(store.sizeBytes).toBe(fresh.sizeBytes)

  // A key that was deleted and reclaimed starts again at version 1.
  put(store, 'hot')
  put(store, 'goes0', 'again')
  const range = store.range({ ...everything, key: bytes('goes0'), rangeEnd: bytes('') })
  expect(range).toMatchObject({ count: 1, kvs: [{ version: 1, createRevision: store.revision }] })
})

test('the size in use does not depend on how much is reclaimed', () => {
  const store = storeWithHistory()
  remove(store, 'hot')
  compact(store, store.revision)
  // `sizeBytes` includes obsolete changes until they are freed. The size in use counts only what reads can return.
  const inUse = store.sizeInUseBytes

  while (store.reclaim(1)) expect(store.sizeInUseBytes).toBe(inUse)

  // Beyond the size in use, only the deletion of hot remains, which is kept for watches at the compacted revision.
  expect(store.sizeBytes - inUse).toBe(changeOverhead + 'hot'.length)
  expect(restored(snapshotOf(store)).sizeInUseBytes).toBe(inUse)
})

test('an incremental snapshot that is saved during reclaiming does not make the size drift', () => {
  const store = new Store()
  // `keepFrom` marks a snapshot: deletions after it are kept for the next incremental one.
  store.keepFrom(store.revision)
  for (let i = 0; i < 1000; i++) {
    put(store, 'comes and goes')
    remove(store, 'comes and goes')
  }
  put(store, 'a')
  compact(store, store.revision)

  // Reclaiming is a pass over the pages, and the changes of 'comes and goes' span two of them. The pass keeps the
  // deletions in the first page. Then the next snapshot is saved, after which no deletion needs to be kept. The pass
  // must still keep those in the second page. Otherwise it would free the key's record along with its last change,
  // while the deletions in the first page still refer to that record.
  store.reclaim(1)
  store.keepFrom(store.revision)
  store.reclaim(1)

  // If the record had been freed, this key would reuse it. The kept deletions would then be subtracted from the size
  // with this key's length, which differs.
  put(store, 'comes, and stays')
  reclaimAll(store)

  // A restored store computes its size afresh.
  expect(store.sizeBytes).toBe(restored(snapshotOf(store)).sizeBytes)
})

// The deletions of the compacted revision itself normally stay until the next compaction, for watches that start there.
// The NOSPACE alarm, which means that the store has exceeded its quota, gives them up.
test.each(['before', 'after'])('NOSPACE %s a compaction frees the deletions of the compacted revision', (when) => {
  const store = new Store()
  const raiseNoSpace = (): OperationResult =>
    store.apply({ type: 'alarm', on: true, alarm: alarmTypes.noSpace, member: 1n, quotaBytes: 1 })
  // This operation enables the format in which those deletions stay.
  store.apply({ type: 'upgrade' })
  put(store, 'a')

  if (when === 'before') raiseNoSpace()
  remove(store, 'a')
  compact(store, store.revision)
  reclaimAll(store)
  if (when === 'after') raiseNoSpace()
  reclaimAll(store)

  for (const member of [store, restored(snapshotOf(store))]) {
    expect(member.sizeBytes).toBe(0)
    expect(member.hasCompactedRevision).toBe(false)
  }
})
