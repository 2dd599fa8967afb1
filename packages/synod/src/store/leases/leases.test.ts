import { expect, test } from 'vitest'
import { errors, Store, type KeyValue, type OperationResult, type StoreObserver, putOf } from '../index.ts'
import { present } from '../../core/index.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'

// Checks the replicated state of leases by applying operations to a store. Lease IDs are bigints, and 0 means no lease.
// An empty store is at revision 1.
//
// No clock is involved: when a lease's time is up, the leader proposes a `leaseExpire` operation. That operation may be
// applied late, so it says which leader has proposed it (`term`), and which grant of the lease it means (`grantedAt`).
// `grantedAt` is not a time, but the value of a counter that grows whenever a lease is granted or ends.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))

function put(store: Store, key: string, lease: bigint): OperationResult {
  return store.apply(putOf(bytes(key), bytes('v'), { lease }))
}

const grant = (store: Store, id: bigint): OperationResult => store.apply({ type: 'leaseGrant', id, ttlSeconds: 60 })
const revoke = (store: Store, id: bigint): OperationResult => store.apply({ type: 'leaseRevoke', id })

/** The keys that exist. */
function keysOf(store: Store): string[] {
  return [...store.keys.values()].filter((key) => key.exists).map((key) => key.text)
}

/** Simulates a restart by restoring the store from its snapshot. */
function restart(store: Store): Store {
  const copy = restored(snapshotOf(store))
  expect(copy).not.toBe(store)
  return copy
}

/** A step on a store with the leases A (ID 1) and B (ID 2). The puts attach the key k to a lease, or to none. */
type Step = 'restart' | ((store: Store) => OperationResult)

const attachA: Step = (store) => put(store, 'k', 1n)
const attachB: Step = (store) => put(store, 'k', 2n)
const detach: Step = (store) => put(store, 'k', 0n)
const revokeA: Step = (store) => revoke(store, 1n)
const revokeB: Step = (store) => revoke(store, 2n)

// Each row has the steps, the keys that are left, and the number of revisions that the steps create.
test.each<[string, Step[], readonly string[], number]>([
  ['attach, restart, revoke', [attachA, 'restart', revokeA], [], 2],
  ['attach, revoke, restart', [attachA, revokeA, 'restart'], [], 2],
  ['attach, detach, restart, revoke', [attachA, detach, 'restart', revokeA], ['k'], 2],
  ['attach, move, restart, revoke the old one', [attachA, attachB, 'restart', revokeA], ['k'], 2],
  ['attach, move, restart, revoke both', [attachA, attachB, 'restart', revokeA, revokeB], [], 3],
  ['attach, restart, move, restart, revoke both', [attachA, 'restart', attachB, 'restart', revokeA, revokeB], [], 3],
])('revoking deletes exactly the currently attached keys, in one revision per lease: %s', (_, steps, left, changes) => {
  let store = new Store()
  grant(store, 1n)
  grant(store, 2n)

  for (const step of steps) {
    if (step === 'restart') store = restart(store)
    else expect(step(store).type).not.toBe('error')
  }

  expect(keysOf(store)).toEqual(left)
  expect(store.revision).toBe(1 + changes)
})

test('pitfall G5: an expiration from a deposed leader does not end a live lease', () => {
  const store = new Store()
  grant(store, 1n)
  put(store, 'k', 1n)
  const firstGrant = store.leases.get(1n)?.grantedAt ?? 0
  const expire = (grantedAt: number, term: number): OperationResult =>
    store.apply({ type: 'leaseExpire', id: 1n, grantedAt, term })

  // The leader of term 4 has taken over, so an expiration from term 3 has no effect.
  store.apply({ type: 'leaseLead', term: 4 })
  expect(expire(firstGrant, 3)).toEqual({ type: 'leaseExpire', revision: 2, expired: false })

  // An earlier leader cannot take the leases back.
  store.apply({ type: 'leaseLead', term: 2 })
  expect(expire(firstGrant, 3)).toMatchObject({ expired: false })
  expect(keysOf(store)).toEqual(['k'])

  // An expiration of the first grant does not affect a later lease with the same ID.
  revoke(store, 1n)
  grant(store, 1n)
  put(store, 'again', 1n)
  const secondGrant = store.leases.get(1n)?.grantedAt ?? 0
  expect(expire(firstGrant, 4)).toMatchObject({ expired: false })
  expect(keysOf(store)).toEqual(['again'])

  expect(restart(store).leases.term).toBe(4)
  expect(expire(secondGrant, 4)).toEqual({ type: 'leaseExpire', revision: 5, expired: true })
  expect(keysOf(store)).toEqual([])
})

test('revoking a lease deletes all its keys in one revision, in key order', () => {
  const store = new Store()
  const notifications: [number, KeyValue[]][] = []
  grant(store, 7n)
  for (const key of ['c', 'a', '\xff', 'b']) put(store, key, 7n)
  store.observer = { changed: (revision, changes) => notifications.push([revision, [...changes]]) }

  revoke(store, 7n)

  expect(notifications).toHaveLength(1)
  const [revision, deletions] = present(notifications[0], 'the observer was notified')
  // The four puts created the revisions 2 to 5. A change with version 0 is a deletion.
  expect(revision).toBe(6)
  expect(deletions.map((kv) => String.fromCharCode(...kv.key))).toEqual(['a', 'b', 'c', '\xff'])
  expect(deletions.every((kv) => kv.version === 0 && kv.modRevision === 6)).toBe(true)
})

test('a lease is granted once and revoked once, and its ID can then be reused', () => {
  const store = new Store()
  const notifications: string[] = []
  const observer: StoreObserver = {
    granted: (lease) => notifications.push(`granted ${lease.id}`),
    ended: (lease) => notifications.push(`ended ${lease.id}`),
  }
  store.observer = observer

  // The IDs are the largest and the smallest possible.
  for (const id of [2n ** 63n - 1n, -(2n ** 63n)]) {
    expect(grant(store, id)).toEqual({ type: 'leaseGrant', revision: 1, id, ttlSeconds: 60 })
    expect(grant(store, id)).toBe(errors.leaseExists)
    expect(revoke(store, id)).toEqual({ type: 'leaseRevoke', revision: 1 })
    expect(revoke(store, id)).toBe(errors.leaseNotFound)
    expect(put(store, 'k', id)).toBe(errors.leaseNotFound)
    expect(grant(store, id).type).toBe('leaseGrant')
  }

  expect(notifications.filter((notification) => notification.startsWith('granted'))).toHaveLength(4)
  expect(notifications.filter((notification) => notification.startsWith('ended'))).toHaveLength(2)
})

test('a regranted lease keeps its keys, and survives an expiration that was proposed earlier', () => {
  const store = new Store()
  grant(store, 7n)
  grant(store, 8n)
  put(store, 'k', 7n)
  const expire = (target: Store, grantedAt: number): OperationResult =>
    target.apply({ type: 'leaseExpire', id: 7n, grantedAt, term: 0 })
  const reader = store.leases.read()

  expect(store.apply({ type: 'leaseRegrant', id: 7n })).toMatchObject({ id: 7n, ttlSeconds: 60 })

  // A reader that was opened earlier still sees the two original grants.
  expect([reader.next()?.grantedAt, reader.next()?.grantedAt, reader.next()]).toEqual([1, 2, undefined])

  for (const target of [restart(store), store]) {
    const originalGrant = 1
    expect(expire(target, originalGrant)).toMatchObject({ expired: false })
    expect(keysOf(target)).toEqual(['k'])

    const newGrant = target.leases.get(7n)?.grantedAt ?? 0
    expect(expire(target, newGrant)).toMatchObject({ expired: true })
    expect(keysOf(target)).toEqual([])
    expect(target.apply({ type: 'leaseRegrant', id: 7n })).toBe(errors.leaseNotFound)
  }
})

test('lease readers see a fixed set of leases while many are granted and revoked', () => {
  const store = new Store()
  const emptyReader = store.leases.read()
  let earlyReader = emptyReader

  // At any time, the last 100 leases are active.
  for (let i = 1; i <= 5000; i++) {
    grant(store, BigInt(i))
    put(store, `k${i % 50}`, BigInt(i))
    if (i > 100) revoke(store, BigInt(i - 100))
    if (i === 150) earlyReader = store.leases.read()
  }

  expect(emptyReader.next()).toBeUndefined()

  // This reader returns the leases that were active when it was created, although all have been revoked since.
  for (let i = 51; i <= 150; i++) expect(earlyReader.next()?.id).toBe(BigInt(i))
  expect(earlyReader.next()).toBeUndefined()
  expect(store.leases.count).toBe(100)

  // A new reader sees the current leases: the last 100, except for the one that is revoked here.
  revoke(store, 5000n)
  const left: bigint[] = []
  const after = store.leases.read()
  for (let lease = after.next(); lease !== undefined; lease = after.next()) left.push(lease.id)
  expect(left).toEqual(Array.from({ length: 99 }, (_, i) => BigInt(4901 + i)))
})
