import { expect, test } from 'vitest'
import {
  bytes,
  compact,
  everything,
  put,
  reclaimAll,
  storeWithHistory,
} from '../../../test/fixtures/store/compacted-history.ts'
import { errors, putOf, Store, type Operation } from '../index.ts'

// A compaction makes old revisions unreadable at once, but `store.reclaim(pages)` frees their memory later, a few pages
// of the log at a time. It returns true while there is more to do. These tests check that it changes nothing readable.
// `storeWithHistory` has many changes to the key `hot`, and many deleted keys.

/** The checksum of the history up to a revision, or the error message if it cannot be computed. */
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

// The first 1,500 puts fill the first pages of the log. Each round makes half of their remaining changes obsolete, so
// reclaiming shrinks the same pages again and again.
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
      const i = Number(String.fromCharCode(...kv.key.subarray('key'.length)))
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

  // In the order of their keys: after, empty and hot. The ten puts to hot created the revisions 2 to 11.
  const keys = store.range(everything)
  expect(keys).toMatchObject({ kvs: [{ modRevision: 13 }, { modRevision: 12 }, { modRevision: 11 }] })
})

test('changes of one transaction are compacted together', () => {
  const store = new Store()
  const putOp = (key: string): Operation & { type: 'put' } => putOf(bytes(key), bytes('1'))
  // Revision 2 puts a and b. Revision 3 puts a again, and deletes b.
  store.apply({ type: 'txn', compare: [], success: [putOp('a'), putOp('b')], failure: [] })
  store.apply({
    type: 'txn',
    compare: [],
    success: [putOp('a'), { type: 'deleteRange', key: bytes('b'), rangeEnd: bytes(''), prevKv: false }],
    failure: [],
  })

  compact(store, 3)
  reclaimAll(store)
  // The store still has a record of b, although a read no longer finds it.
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
