import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { alarmTypes, errors, rangeOf, Store, type Operation, type OperationResult, putOf } from '../index.ts'
import { changeOverhead } from './revisions.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'

// A compaction makes old revisions unreadable at once, but `store.reclaim(pages)` frees their memory later, a few pages
// of the log at a time. These tests check that reclaiming frees all that it should, and changes nothing readable.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const compact = (store: Store, revision: number): OperationResult =>
  store.apply({ type: 'compact', revision, physical: true })

function put(store: Store, key: string, value = 'v'): OperationResult {
  const operation: Operation = putOf(bytes(key), bytes(value))
  return store.apply(operation)
}

function remove(store: Store, key: string): OperationResult {
  return store.apply({ type: 'deleteRange', key: bytes(key), rangeEnd: bytes(''), prevKv: false })
}

function reclaimAll(store: Store, pagesPerStep = 1): void {
  while (store.reclaim(pagesPerStep)) continue
}

const everything = rangeOf(bytes('\0'), { rangeEnd: bytes('\0') })

/** A store with long-lived keys, short-lived keys, and thousands of changes to one hot key. */
function storeWithHistory(): Store {
  const store = new Store(crc32)
  for (let i = 0; i < 10_000; i++) {
    put(store, 'hot', `${i}`)
    if (i % 700 === 0) put(store, `stays${i}`, 'x'.repeat(5 * i))
    if (i % 3 === 0) put(store, `goes${i}`)
    if (i % 3 === 1) remove(store, `goes${i - 1}`)
  }
  return store
}

function hash(store: Store, revision: number): number | string {
  const hashing = store.hashKv(revision)
  return 'finish' in hashing ? hashing.finish() : hashing.message
}

test('readable revisions do not change while a compaction is reclaimed step by step', () => {
  const store = storeWithHistory()
  const middle = store.revision - 5000
  compact(store, middle)
  const revisions = [middle, middle + 1, middle + 2500, store.revision]
  const wanted = revisions.map((revision) => store.range({ ...everything, revision, keysOnly: true }))
  const hashes = revisions.map((revision) => hash(store, revision))

  let steps = 0
  for (let more = true; more; steps++) {
    const before = store.sizeBytes
    more = store.reclaim(1)
    expect(store.sizeBytes).toBeLessThanOrEqual(before)
    expect(revisions.map((revision) => store.range({ ...everything, revision, keysOnly: true }))).toEqual(wanted)
    expect(revisions.map((revision) => hash(store, revision))).toEqual(hashes)
  }

  // There are 16,000 changes, and each step reclaims one page of about a thousand.
  expect(steps).toBeGreaterThan(15)
  expect(store.range({ ...everything, revision: middle - 1 })).toBe(errors.compacted)
})

test('everything that a compaction makes obsolete is freed', () => {
  const store = storeWithHistory()
  compact(store, store.revision)

  reclaimAll(store, 2)

  // The store must equal one that only ever had the remaining keys.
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

test('the remaining changes in a page are found however often it shrinks', () => {
  const store = new Store()
  const total = 1500
  for (let i = 0; i < total; i++) put(store, `key${i}`, `value ${i}`)
  const rounds = [1, 2, 3, 4, 5, 6, 7, 8]
  /** Each round overwrites half of the keys that are still untouched: first the odd ones, then 2, 6, 10, and so on. */
  const isOverwrittenIn = (round: number, i: number): boolean => i % 2 ** round === 2 ** (round - 1)

  for (const round of rounds) {
    for (let i = 0; i < total; i++) if (isOverwrittenIn(round, i)) put(store, `key${i}`, `round ${round}`)
    compact(store, store.revision)
    reclaimAll(store)

    const range = store.range(everything)
    if (range.type === 'error') throw new Error(range.message)
    for (const kv of range.kvs) {
      const i = Number(String.fromCharCode(...kv.key.subarray(3)))
      const overwrittenIn = rounds.find((earlier) => earlier <= round && isOverwrittenIn(earlier, i))
      const wanted =
        overwrittenIn === undefined
          ? { value: `value ${i}`, version: 1 }
          : { value: `round ${overwrittenIn}`, version: 2 }
      expect({ value: String.fromCharCode(...kv.value), version: kv.version }).toEqual(wanted)
      // An empty store is at revision 1, so key0 was created at revision 2.
      expect(kv.createRevision).toBe(i + 2)
    }
    expect(range.count).toBe(total)
  }
})

test('the last page still accepts changes after most of it is reclaimed', () => {
  const store = new Store()
  for (let i = 0; i < 10; i++) put(store, 'hot', `${i}`)
  compact(store, store.revision)
  reclaimAll(store)

  put(store, 'empty', '')
  put(store, 'after', 'v')

  // In the order of their keys: after, empty and hot.
  const keys = store.range(everything)
  expect(keys).toMatchObject({ kvs: [{ modRevision: 13 }, { modRevision: 12 }, { modRevision: 11 }] })
})

test('changes of one transaction are compacted together', () => {
  const store = new Store()
  const putOp = (key: string): Operation & { type: 'put' } => putOf(bytes(key), bytes('1'))
  store.apply({ type: 'txn', compare: [], success: [putOp('a'), putOp('b')], failure: [] })
  store.apply({
    type: 'txn',
    compare: [],
    success: [putOp('a'), { type: 'deleteRange', key: bytes('b'), rangeEnd: bytes(''), prevKv: false }],
    failure: [],
  })

  compact(store, 3)
  reclaimAll(store)
  expect([...store.keys.keys()]).toEqual(['a', 'b'])
  expect(store.range({ ...everything, revision: 3 })).toMatchObject({
    count: 1,
    kvs: [{ version: 2, createRevision: 2, modRevision: 3 }],
  })

  // The deletion stays for watches until the next compaction.
  put(store, 'a')
  compact(store, 4)
  reclaimAll(store)
  expect([...store.keys.keys()]).toEqual(['a'])
})

test('the size in use does not depend on how much is reclaimed', () => {
  const store = storeWithHistory()
  remove(store, 'hot')
  compact(store, store.revision)
  const inUse = store.sizeInUseBytes

  while (store.reclaim(1)) expect(store.sizeInUseBytes).toBe(inUse)

  // Only the deletion remains beyond the size in use.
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
