import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { refuseLeaseKeys } from '../index.ts'
import type { Operation } from '../index.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import {
  applyAs,
  callerOf,
  change,
  codes,
  denied,
  put,
  remove,
  storeWithUsers,
  txn,
} from '../../../test/fixtures/store/store-with-users.ts'

// A user needs permission on every key of a lease to use it. These tests check that rule, and that it is enforced
// without reading all the keys each time. In `storeWithUsers`, alice may write the keys that start with b or w.
// `applyAs` applies an operation on behalf of a user, and returns 'ok' or the error message.
//
// `refuseLeaseKeys` returns an error if a user may not list a lease's keys. The store reads a key with `table.text`, so
// a spy on that method counts how many keys a check has looked at.

const leaseId = 1n
const grantLease: Operation = { type: 'leaseGrant', id: leaseId, ttlSeconds: 9 }

test('revoking a lease or attaching a key to it needs write permission on all its keys', () => {
  const store = storeWithUsers()

  // Any user may grant a lease, but an anonymous client may not.
  expect(store.apply(grantLease)).toMatchObject({ code: codes.invalidArgument })
  expect(applyAs(store, 'alice', grantLease)).toBe('ok')

  // Root attaches a key that alice may not write.
  expect(applyAs(store, 'root', put('secret', leaseId))).toBe('ok')
  expect(applyAs(store, 'alice', put('w1', leaseId))).toBe(denied)
  expect(applyAs(store, 'alice', txn({ success: [put('w1', leaseId)] }))).toBe(denied)
  expect(applyAs(store, 'alice', { type: 'leaseRevoke', id: leaseId })).toBe(denied)

  // An expiration comes from the leader, and needs no permission. `grantedAt: 1` names the store's first grant.
  expect(store.apply({ type: 'leaseExpire', id: leaseId, grantedAt: 1, term: 0 })).toMatchObject({ expired: true })
})

test('attaching keys does not rescan the lease, and one forbidden key locks the user out of it', () => {
  const store = storeWithUsers()
  applyAs(store, 'alice', grantLease)
  const keyReads = vi.spyOn(store.table, 'text')
  const keyCount = 500

  // The keys alternate between alice's two writable ranges, so no single permission covers the lease.
  for (let i = 0; i < keyCount; i++) {
    const prefix = i % 2 === 0 ? 'b' : 'w'
    expect(applyAs(store, 'alice', put(`${prefix}${i}`, leaseId))).toBe('ok')
  }
  // Rescanning the lease for each put would take about 500 × 500 / 2 reads.
  expect(keyReads.mock.calls.length).toBeLessThan(2 * keyCount)

  // Alice may write all these keys, but may not list them, because she may not read those that start with w.
  expect(refuseLeaseKeys(store, callerOf(store, 'alice'), leaseId)).toMatchObject({ code: codes.permissionDenied })

  // She cannot use the lease while it has a key that she may not write.
  applyAs(store, 'root', put('c', leaseId))
  expect(applyAs(store, 'alice', put('b', leaseId))).toBe(denied)

  applyAs(store, 'root', remove('c'))
  expect(applyAs(store, 'alice', put('b', leaseId))).toBe('ok')

  // Her earlier checks no longer count once she has lost her role.
  applyAs(store, 'root', change({ type: 'userRoleRemove', name: 'alice', role: 'alice' }))
  expect(applyAs(store, 'alice', { type: 'leaseRevoke', id: leaseId })).toBe(denied)
})

test('the first check of a large lease does not scan keys that lie in one permitted range', () => {
  const original = storeWithUsers()
  applyAs(original, 'root', grantLease)
  // Attach the keys b0 to b499, all of which alice may read. Steps of 7 visit each number once, in a shuffled order.
  for (let i = 0; i < 500; i++) applyAs(original, 'root', put(`b${(i * 7) % 500}`, leaseId))

  // The same must hold for a store that was restored from a snapshot.
  for (const store of [original, restored(snapshotOf(original))]) {
    const keyReads = vi.spyOn(store.table, 'text')
    expect(refuseLeaseKeys(store, callerOf(store, 'alice'), leaseId)).toBeUndefined()
    expect(keyReads).not.toHaveBeenCalled()
  }
})

test('a lease check agrees with checking every key, whatever was attached and checked before', () => {
  // In each step, root attaches the key `${letter}${number}`. If `isChecked`, alice then tries to use the lease.
  const aStep = fc.record({
    letter: fc.oneof({ weight: 12, arbitrary: fc.constantFrom('b', 'w') }, fc.constantFrom('a', 'c', 'z')),
    number: fc.nat(40),
    isChecked: fc.boolean(),
  })

  fc.assert(
    fc.property(fc.array(aStep, { maxLength: 120, size: 'max' }), (steps) => {
      const store = storeWithUsers()
      applyAs(store, 'root', grantLease)

      for (const { letter, number, isChecked } of steps) {
        const key = `${letter}${number}`
        const isAllowed = letter === 'b' || letter === 'w'
        applyAs(store, 'root', put(key, leaseId))

        if (isChecked) expect(applyAs(store, 'alice', put('b', leaseId))).toBe(isAllowed ? 'ok' : denied)

        // Delete a forbidden key again, so that the next check depends only on the next key.
        if (!isAllowed) applyAs(store, 'root', remove(key))
      }
    }),
  )
})
