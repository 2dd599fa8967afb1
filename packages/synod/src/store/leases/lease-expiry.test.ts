import { expect, test } from 'vitest'
import { grant, keysOf, put, restart, revoke } from '../../../test/fixtures/store/lease-operations.ts'
import { errors, Store, type OperationResult } from '../index.ts'
import { present } from '../../core/index.ts'

// A store has no clock: when a lease's time is up, the leader proposes a `leaseExpire` operation. These tests check
// that one that is applied late does not end a live lease.
//
// The operation says which leader has proposed it (`term`), and which grant of the lease it means (`grantedAt`).
// `grantedAt` is not a time, but the value of a counter that grows whenever a lease is granted or ends.
//
// `put(store, key, id)` attaches a key to a lease, and `restart` returns a copy of the store that is read from its
// snapshot. A store begins at revision 1. Each put adds one, and so does the end of a lease that has keys.

const grantedAtOf = (store: Store, id: bigint): number => present(store.leases.get(id), 'the lease exists').grantedAt

test('pitfall G5: an expiration from a deposed leader does not end a live lease', () => {
  const store = new Store()
  grant(store, 1n)
  put(store, 'k', 1n)
  const firstGrant = grantedAtOf(store, 1n)
  const expire = (fields: { grantedAt: number; term: number }): OperationResult =>
    store.apply({ type: 'leaseExpire', id: 1n, ...fields })

  // With `leaseLead`, the leader of term 4 takes over the leases. An expiration from term 3 then has no effect.
  store.apply({ type: 'leaseLead', term: 4 })
  expect(expire({ grantedAt: firstGrant, term: 3 })).toEqual({ type: 'leaseExpire', revision: 2, expired: false })

  // An earlier leader cannot take the leases back.
  store.apply({ type: 'leaseLead', term: 2 })
  expect(expire({ grantedAt: firstGrant, term: 3 })).toMatchObject({ expired: false })
  expect(keysOf(store)).toEqual(['k'])

  // An expiration of the first grant does not affect a later lease with the same ID.
  revoke(store, 1n)
  grant(store, 1n)
  put(store, 'again', 1n)
  const secondGrant = grantedAtOf(store, 1n)
  expect(expire({ grantedAt: firstGrant, term: 4 })).toMatchObject({ expired: false })
  expect(keysOf(store)).toEqual(['again'])

  // A snapshot keeps the leader's term.
  expect(restart(store).leases.term).toBe(4)

  // With the current grant and the current term, the lease expires.
  expect(expire({ grantedAt: secondGrant, term: 4 })).toEqual({ type: 'leaseExpire', revision: 5, expired: true })
  expect(keysOf(store)).toEqual([])
})

test('a regranted lease keeps its keys, and survives an expiration that was proposed earlier', () => {
  const store = new Store()
  grant(store, 7n)
  grant(store, 8n)
  put(store, 'k', 7n)
  const expire = (target: Store, grantedAt: number): OperationResult =>
    target.apply({ type: 'leaseExpire', id: 7n, grantedAt, term: 0 })
  // Lease 7 was the store's first grant, and lease 8 its second. No leader has taken over, so the term is still 0.
  const originalGrant = 1
  // A reader lists the leases as they were when it was opened. Snapshots use one.
  const earlierReader = store.leases.read()

  // A regrant gives the lease a new `grantedAt`.
  expect(store.apply({ type: 'leaseRegrant', id: 7n })).toMatchObject({ id: 7n, ttlSeconds: 60 })

  // A reader that was opened earlier still sees the original grants of the two leases.
  expect(earlierReader.next()?.grantedAt).toBe(originalGrant)
  expect(earlierReader.next()?.grantedAt).toBe(originalGrant + 1)
  expect(earlierReader.next()).toBeUndefined()

  for (const target of [restart(store), store]) {
    expect(expire(target, originalGrant)).toMatchObject({ expired: false })
    expect(keysOf(target)).toEqual(['k'])

    const newGrant = grantedAtOf(target, 7n)
    expect(expire(target, newGrant)).toMatchObject({ expired: true })
    expect(keysOf(target)).toEqual([])
    expect(target.apply({ type: 'leaseRegrant', id: 7n })).toBe(errors.leaseNotFound)
  }
})
