import { expect, test } from 'vitest'
import { grant, keysOf, put, restart, revoke } from '../../../test/fixtures/store/lease-operations.ts'
import { errors, Store, type KeyValue, type OperationResult, type StoreObserver } from '../index.ts'
import { present } from '../../core/index.ts'

// Checks granting, revoking and listing leases, by applying operations to a store. Lease IDs are bigints, and 0 means
// no lease. An empty store is at revision 1.

/** A step on a store with the leases A (ID 1) and B (ID 2). The puts attach the key k to a lease, or to none. */
type Step = 'restart' | ((store: Store) => OperationResult)

const attachA: Step = (store) => put(store, 'k', 1n)
const attachB: Step = (store) => put(store, 'k', 2n)
const detach: Step = (store) => put(store, 'k', 0n)
const revokeA: Step = (store) => revoke(store, 1n)
const revokeB: Step = (store) => revoke(store, 2n)

test.each<{ title: string; steps: Step[]; keysLeft: readonly string[]; newRevisions: number }>([
  { title: 'attach, restart, revoke', steps: [attachA, 'restart', revokeA], keysLeft: [], newRevisions: 2 },
  { title: 'attach, revoke, restart', steps: [attachA, revokeA, 'restart'], keysLeft: [], newRevisions: 2 },
  {
    title: 'attach, detach, restart, revoke',
    steps: [attachA, detach, 'restart', revokeA],
    keysLeft: ['k'],
    newRevisions: 2,
  },
  {
    title: 'move, restart, revoke the old one',
    steps: [attachA, attachB, 'restart', revokeA],
    keysLeft: ['k'],
    newRevisions: 2,
  },
  {
    title: 'move, restart, revoke both',
    steps: [attachA, attachB, 'restart', revokeA, revokeB],
    keysLeft: [],
    newRevisions: 3,
  },
  {
    title: 'restart, move, restart, revoke both',
    steps: [attachA, 'restart', attachB, 'restart', revokeA, revokeB],
    keysLeft: [],
    newRevisions: 3,
  },
])(
  'revoking deletes exactly the currently attached keys, in one revision per lease: $title',
  ({ steps, keysLeft, newRevisions }) => {
    let store = new Store()
    grant(store, 1n)
    grant(store, 2n)

    for (const step of steps) {
      if (step === 'restart') store = restart(store)
      else expect(step(store).type).not.toBe('error')
    }

    expect(keysOf(store)).toEqual(keysLeft)
    expect(store.revision).toBe(1 + newRevisions)
  },
)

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
