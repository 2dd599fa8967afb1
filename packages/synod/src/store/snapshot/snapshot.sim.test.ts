import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import {
  drain,
  formatOffset,
  hashOf,
  reclaimAll,
  restore,
  snapshotBytes,
} from '../../../test/fixtures/store/snapshot-bytes.ts'
import { AssertionFailed } from '../../core/index.ts'
import { ReplicatedStore, Store, type Operation } from '../index.ts'
import { compact, put, remove } from '../../../test/fixtures/store/text-requests.ts'
import { StoreSnapshot } from './snapshot.ts'

// A snapshot has exactly the state of the store at its start, and equal states have equal snapshots.
//
// `StoreSnapshot` returns a snapshot in pieces, and `restore` loads its bytes into a new store. A compaction makes the
// history before a revision obsolete, and `reclaim` later frees the memory of that history in steps.

/** A store with thousands of changes: long-lived keys, a hot key, deleted keys and leases. */
function storeWithHistory(): Store {
  const store = new Store(crc32)
  for (let i = 1; i <= 300; i++) store.apply({ type: 'leaseGrant', id: BigInt(i), ttlSeconds: i })
  for (let i = 0; i < 4000; i++) {
    const lease = i % 9 === 0 ? BigInt((i % 300) + 1) : 0n
    store.apply(put(`stays${i}`, `value ${i}`, { lease }))
    store.apply(put('often', 'x'.repeat(i % 300)))
    if (i % 5 === 0) store.apply(remove(`stays${i - 50}`))
  }
  for (let i = 1; i <= 300; i += 3) store.apply({ type: 'leaseRevoke', id: BigInt(i) })
  return store
}

test('pitfall F5: a snapshot holds the state at its start, whatever is applied while it is read', () => {
  const busy = storeWithHistory()
  const idle = storeWithHistory()
  // The stores are equal at first, so the snapshot of `busy` must have the same bytes as that of `idle`.
  const wanted = snapshotBytes(idle)
  const source = new StoreSnapshot(busy)
  const pieces: Uint8Array[] = []
  /** One operation of each kind. They are applied after piece `i` has been read. */
  const writes = (i: number): Operation[] => [
    put('often', 'changed'),
    put(`new${i}`, 'v'),
    put(`stays${i}`, 'changed', { lease: 2n }),
    remove(`stays${i * 7}`, `stays${i * 7}9`),
    compact(busy.revision),
    { type: 'leaseRevoke', id: BigInt(3 * i + 2) },
    { type: 'leaseGrant', id: BigInt(1000 + i), ttlSeconds: 9 },
  ]

  let i = 0
  for (let piece = source.next(); piece !== undefined; piece = source.next()) {
    pieces.push(piece)
    for (const operation of writes(i)) busy.apply(operation)
    i++
    // Try to free a page of the compacted history, which the open snapshot may still need.
    busy.reclaim(1)
  }

  expect(pieces.length).toBeGreaterThan(3)
  expect(Buffer.concat(pieces).equals(wanted)).toBe(true)
  source.close()

  // A compaction's memory is freed once there are no more readers.
  const held = busy.sizeBytes
  busy.apply(compact(busy.revision))
  reclaimAll(busy)
  expect(busy.sizeBytes).toBeLessThan(held / 2)
})

test('equal states have equal bytes, however they were reached', () => {
  const reclaimed = storeWithHistory()
  const unreclaimed = storeWithHistory()
  for (const store of [reclaimed, unreclaimed]) store.apply(compact(5000))
  reclaimAll(reclaimed)
  expect(reclaimed.sizeBytes).toBeLessThan(unreclaimed.sizeBytes)

  const wanted = snapshotBytes(unreclaimed)
  expect(snapshotBytes(reclaimed).equals(wanted)).toBe(true)
  expect(snapshotBytes(restore(wanted)).equals(wanted)).toBe(true)
})

test('pitfall G7: a restore never lowers the revision or the compacted revision, even in an empty store', () => {
  const store = new Store()
  for (let i = 0; i < 10; i++) store.apply(put('k', `${i}`))
  store.apply(remove('k'))
  store.apply(compact(store.revision))
  reclaimAll(store)
  expect(store.sizeInUseBytes).toBe(0)

  // A store starts at revision 1, so ten puts and a deletion have led to revision 12.
  const copy = restore(snapshotBytes(store))
  expect(copy).toMatchObject({ revision: 12, compacted: 12 })
  expect(copy.apply(compact(12)).type).toBe('error')
  expect(copy.apply(put('k', 'v'))).toMatchObject({ revision: 13 })

  // A member installs the snapshot of `copy`, which is at revision 13 now. It then refuses that of `store`, at 12.
  const machine = new ReplicatedStore()
  const ahead = machine.install()
  ahead.write(snapshotBytes(copy))
  ahead.finish()
  const behind = machine.install()
  behind.write(snapshotBytes(store))
  expect(() => behind.finish()).toThrow(AssertionFailed)
})

test('snapshots and hashes match earlier releases until the upgrade, and are equal on all members after it', () => {
  // The deletion of a has revision 4, which is also the compacted revision. The live store still remembers it.
  const live = new Store()
  for (const operation of [put('a', '1'), put('b', '1'), remove('a'), compact(4)]) live.apply(operation)
  const before = snapshotBytes(live)

  // Format 3, which earlier releases read, omits the deletion. So the loaded store has forgotten the key a, and differs
  // from the live one until the `upgrade` operation.
  const loaded = restore(before)
  expect(before.readUInt32LE(formatOffset)).toBe(3)
  expect(live.keys.size).toBe(2)
  expect(loaded.keys.size).toBe(1)

  // `upgrade` switches a store to the new format. From then on, the two stores must be equal after every operation.
  for (const operation of [{ type: 'upgrade' } as const, remove('b'), compact(5)]) {
    for (const store of [live, loaded]) store.apply(operation)
    expect(snapshotBytes(loaded)).toEqual(snapshotBytes(live))
    expect(hashOf(loaded)).toBe(hashOf(live))
  }

  // In the new format, the snapshot includes the deletion of b in the compacted revision.
  const after = snapshotBytes(live)
  expect(after.readUInt32LE(formatOffset)).toBe(5)
  expect([...restore(after).keys.keys()]).toEqual(['b'])
})

test('a snapshot has the lease checkpoints from the moment it started', () => {
  const store = new Store()
  // A checkpoint records the time, and the leases that clients are renewing. A lease that it omits has been idle.
  // `grantedThrough: 1` limits these checkpoints to the first lease that was granted.
  const checkpoint = (time: number, renewed: bigint[]): void => {
    store.apply({ type: 'leaseCheckpoint', term: 0, time, grantedThrough: 1, renewed, renewableUntil: time + 9 })
  }
  store.apply({ type: 'upgrade' })
  for (const id of [1n, 2n]) store.apply({ type: 'leaseGrant', id, ttlSeconds: 9 })
  checkpoint(100, [])
  checkpoint(300, [])

  const snapshot = new StoreSnapshot(store)
  checkpoint(500, [1n])
  const { leases } = restore(drain(snapshot))

  // Lease 1 was idle from time 100 to 300, and its renewal at 500 is not in the snapshot. No checkpoint covers lease 2.
  expect([...leases.values()].map((lease) => leases.idleTime(lease))).toEqual([200, 0])
})
