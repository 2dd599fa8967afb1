import { expect, test } from 'vitest'
import { bytes, hash } from '../../../test/fixtures/store/store-readings.ts'
import { putOf, Store, type Operation } from '../index.ts'

// Members compare hashes of their histories to detect corruption. `hash(store, revision)` covers the history up to that
// revision, where 0 means the newest. These tests check that it notices differences, and is stable across releases.

test('the hash distinguishes states that differ in one value, one lease or one deletion', () => {
  const put = (value: string, lease = 0n): Operation => putOf(bytes('k'), bytes(value), { lease })
  const grant: Operation = { type: 'leaseGrant', id: 1n, ttlSeconds: 60 }
  const deletion: Operation = { type: 'deleteRange', key: bytes('k'), rangeEnd: bytes(''), prevKv: false }
  const histories = [
    [put('1'), put('2')],
    [put('1'), put('3')],
    [grant, put('1'), put('2', 1n)],
    [put('1'), deletion],
  ]

  const hashes = histories.map((history) => {
    const store = new Store()
    for (const operation of history) store.apply(operation)
    return hash(store, 0)
  })

  expect(new Set(hashes).size).toBe(histories.length)
})

// Members of two releases compare these values. The numbers were computed by the released builds: never update them.
test('the hash is the same as in earlier releases, before and after a compaction', () => {
  const store = new Store()
  store.apply({ type: 'leaseGrant', id: 7n, ttlSeconds: 60 })
  store.apply(putOf(bytes('a'), bytes('1')))
  store.apply(putOf(bytes('b'), bytes('2'), { lease: 7n }))
  store.apply({ type: 'deleteRange', key: bytes('a'), rangeEnd: bytes(''), prevKv: false })
  store.apply(putOf(bytes('b'), bytes('3')))
  // The deletion is revision 4, and the last put is revision 5.
  expect(hash(store, 4)).toBe(1_961_147_105)
  expect(hash(store, 5)).toBe(2_789_703_018)

  store.apply({ type: 'compact', revision: 4, physical: false })
  expect(hash(store, 4)).toBe(2_274_592_102)
  expect(hash(store, 5)).toBe(1_980_660_441)
})
