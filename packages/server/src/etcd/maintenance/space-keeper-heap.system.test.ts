import { expect, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { noSpaceError, quotaBytes, startSmallQuotaNode } from '../../../test/fixtures/etcd/small-quota-node.ts'

// Besides the quota, the `SpaceKeeper` limits the store's use of the Node.js heap (`storeHeapBytes`). At that limit, it
// raises the NOSPACE alarm, and writes are rejected. The keeper does its periodic work only in `tickKeeper`.
//
// Most data is off the heap, so `store.heapBytes` is an estimate: 8 bytes for each key, and 4 for each change. Long
// keys and leased keys cost more. `putBytes(size, key?)` puts a value of that size, and returns 'ok' or the error.

test('writes are rejected with the cause before the keys fill the heap, until keys are deleted', async () => {
  const { node, client, store, keeper, ownId, putBytes, compactAll, tickKeeper, activeAlarms } =
    await startSmallQuotaNode()
  const storeHeapBytes = 600
  Object.assign(node.config, { storeHeapBytes })
  let keys = 0
  while ((await putBytes(0, `key ${keys}`)) === 'ok') {
    keys++
    expect(keys).toBeLessThan(100)
  }

  // The quota is far away, and the heap limit was exceeded by at most the last key, which costs 12 bytes.
  expect(store.sizeBytes).toBeLessThan(quotaBytes / 2)
  expect(store.heapBytes).toBeLessThan(storeHeapBytes + 20)

  // The cause appears in the log and in the status. The store uses just over 600 bytes.
  const cause = /^the store uses 6\d\d B of the Node\.js heap on this member, and its limit is 600 B: delete keys/
  expect(keeper.memoryShortage()).toMatch(cause)
  expect(node.complaints.join()).toContain('NOSPACE: all members reject writes: the store uses 6')
  expect(await activeAlarms()).toEqual([`NOSPACE of ${ownId}`])
  expect(await client.call('Maintenance/Status', {})).toMatchObject({
    errors: [`memberID:${ownId} alarm:NOSPACE `, expect.stringMatching(/^memory: the store uses/)],
  })

  // Deletions are still accepted, but only a compaction frees the memory.
  await client.call('KV/DeleteRange', { key: btoa('key 1'), rangeEnd: btoa('key 2') })
  await tickKeeper()
  expect(await activeAlarms()).toHaveLength(1)

  await compactAll()
  await tickKeeper()
  expect(await activeAlarms()).toEqual([])
  expect(await putBytes(0, 'another')).toBe('ok')
})

// Both kinds of keys count with their length. A lease adds 96 bytes to each of its keys.
test.each([
  { what: 'long keys', keyLength: 4096, lease: 0n, heapBytesPerKeyMin: 4096 },
  { what: 'keys with a lease', keyLength: 100, lease: 7n, heapBytesPerKeyMin: 190 },
])('$what count toward the heap until they are deleted', async ({ keyLength, lease, heapBytesPerKeyMin }) => {
  const { store } = await startSmallQuotaNode()
  store.apply({ type: 'leaseGrant', id: 7n, ttlSeconds: 60 })
  const before = store.heapBytes

  for (let i = 0; i < 10; i++) {
    const key = new Uint8Array(keyLength).fill(i + 1)
    store.apply(putOf(key, new Uint8Array(0), { lease }))
  }
  // The keys must still count after a renewal of their lease.
  store.apply({ type: 'leaseRegrant', id: 7n })
  expect(store.heapBytes - before).toBeGreaterThan(10 * heapBytesPerKeyMin)

  // Delete all keys, and compact at a revision after that deletion.
  store.apply({ type: 'deleteRange', key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), prevKv: false })
  store.apply(putOf(Uint8Array.of(1), new Uint8Array(0)))
  store.apply({ type: 'compact', revision: store.revision, physical: false })
  // `reclaim` frees the compacted revisions, and returns true while work remains.
  while (store.reclaim(Infinity));

  expect(store.heapBytes - before).toBeLessThan(100)
})

test('index bounds count toward the heap, since they are keys', async () => {
  const { node, store, keeper } = await startSmallQuotaNode()
  Object.assign(node.config, { storeHeapBytes: 2000 })

  // The index keeps some keys on the heap, as the bounds of its leaves. They are estimated at 1/32 of the store's size,
  // which for these 64 KiB is more than the limit.
  for (let i = 1; i <= 64; i++) store.apply(putOf(new Uint8Array(1024).fill(i), new Uint8Array(0)))

  expect(keeper.memoryShortage()).toMatch(/of the Node\.js heap/)
})

test('writes are rejected before a lease has more keys than a V8 set can hold', async () => {
  const { node, store, keeper, putBytes } = await startSmallQuotaNode()
  Object.assign(node.config, { storeHeapBytes: Infinity })
  // Pretend that the number of keys with a lease has reached its limit.
  store.leases.keyCount = 6_000_000

  expect(await putBytes(1)).toEqual(noSpaceError)
  expect(keeper.memoryShortage()).toMatch(/^the store has 6000000 keys with a lease, and its limit is 6000000/)
})

test('a member with less memory raises the alarm itself when others accept the writes', async () => {
  const { node, store, ownId, putBytes, tickKeeper, activeAlarms } = await startSmallQuotaNode()
  Object.assign(node.config, { storeHeapBytes: 600 })
  // `store.apply` bypasses the keeper, as a write through another member would. Each put adds a new key.
  while (store.heapBytes < 600) store.apply(putOf(Buffer.from(`k${store.revision}`), new Uint8Array(0)))

  await tickKeeper()
  expect(await activeAlarms()).toEqual([`NOSPACE of ${ownId}`])

  // The next tick neither clears the alarm nor adds another.
  await tickKeeper()
  expect(await activeAlarms()).toHaveLength(1)
  expect(await putBytes(1)).toEqual(noSpaceError)
})
