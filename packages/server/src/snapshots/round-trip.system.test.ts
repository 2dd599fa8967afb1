import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { random, seeded } from 'synod/internal/core'
import { putOf, Store } from 'synod/internal/store'
import { temporaryFolder } from '../../test/fixtures/processes.ts'
import { BboltFile } from './bbolt/bbolt-reader.ts'
import { canUse } from '../../../../scripts/programs.ts'
import {
  bytes,
  changeRow,
  compactedChanges,
  hashOf,
  restoreFrom,
  snapshotFileOf,
} from '../../test/fixtures/snapshots/snapshot-files.ts'

// A store survives a round trip through a snapshot file, which etcd's tools can read too. The file is a bbolt database,
// whose tables are called buckets. `filledStore(count)` makes that many random writes of all kinds, and `hashOf` is the
// checksum of a store's history.

/** Keys with a history: overwritten, deleted, created again, in transactions, with leases, and of all sizes. */
function filledStore(count: number): Store {
  const store = new Store()
  const state = seeded(7)
  const draw = (below: number): number => Math.floor(random(state) * below)
  // Lease 5 stays empty, lease -3 gets keys, and lease 4 is revoked at the end. etcd allows negative IDs.
  for (const id of [5n, -3n, 4n]) store.apply({ type: 'leaseGrant', id, ttlSeconds: 60 })

  for (let i = 0; i < count; i++) {
    const key = bytes(`key ${draw(count / 3)}`)
    const lease = draw(5) === 0 ? -3n : 0n
    const put = { ...putOf(key, new Uint8Array(draw(20) === 0 ? 9000 : draw(90)).fill(i)), lease }
    const other = putOf(bytes(`other ${i}`), key)
    // Of eight writes, two are deletions, one is a transaction, and five are puts.
    const kind = draw(8)
    if (kind < 2) store.apply({ type: 'deleteRange', key, rangeEnd: new Uint8Array(0), prevKv: false })
    else if (kind === 2) store.apply({ type: 'txn', compare: [], success: [put, other], failure: [] })
    else store.apply(put)
  }
  store.apply({ type: 'leaseRevoke', id: 4n })
  return store
}

/** User and role names are the only database keys that callers choose, and they may have any length. */
function storeWithLongNames(): Store {
  const store = filledStore(10)
  // These lengths are below, near and above the page size of 4,096 bytes.
  for (const length of [1, 3000, 4060, 4100, 9000, 30_000])
    for (const first of 'abcd') store.apply({ type: 'users', change: { type: 'roleAdd', name: first.repeat(length) } })
  return store
}

function leasesOf(store: Store): unknown[] {
  const sorted = [...store.leases.values()].toSorted((a, b) => Number(a.id - b.id))
  return sorted.map(({ id, ttlSeconds, keys }) => ({ id, ttlSeconds, keyCount: keys.size }))
}

describe('a store that was saved', () => {
  test.each([0, 1, 3000])('is restored unchanged, with %i writes', async (count) => {
    const store = filledStore(count)

    const { machine } = await restoreFrom(snapshotFileOf(store))

    expect(machine.store.revision).toBe(store.revision)
    expect(hashOf(machine.store)).toBe(hashOf(store))
    expect(leasesOf(machine.store)).toEqual(leasesOf(store))
  })

  test('has a storage version that etcd 3.6 accepts', () => {
    using folder = temporaryFolder()
    const path = join(folder.path, 'snapshot.db')
    writeFileSync(path, snapshotFileOf(new Store()))

    const file = new BboltFile(path)
    const rows = [...file.rows('meta')].map(({ key, value }) => ({
      key: Buffer.from(key).toString(),
      value: Buffer.from(value).toString(),
    }))
    file.close()

    expect(rows).toEqual([{ key: 'storageVersion', value: '3.6.0' }])
  })

  // One transaction makes the `changes`, and the store is then compacted at its revision. `compactedChanges` lists what
  // a watch from that revision sees.
  const deleteA = { type: 'deleteRange', key: bytes('a'), rangeEnd: bytes(''), prevKv: false } as const
  const putC = putOf(bytes('c'), bytes('2'))
  test.each([
    { compaction: 'a deletion', changes: [deleteA], kept: ['delete a'] },
    { compaction: 'a put and a deletion', changes: [putC, deleteA], kept: ['put c', 'delete a'] },
    { compaction: 'a put', changes: [putC], kept: ['put c'] },
  ])('can be watched from a compaction at $compaction', async ({ changes, kept }) => {
    const store = new Store()
    for (const key of ['a', 'b', 'c']) store.apply(putOf(bytes(key), bytes('1')))
    store.apply({ type: 'txn', compare: [], success: changes, failure: [] })
    store.apply({ type: 'compact', revision: store.revision, physical: false })
    // Free everything that the compaction has made obsolete. `reclaim` frees a little, and returns whether more is left.
    while (store.reclaim(1));

    const restored = (await restoreFrom(snapshotFileOf(store))).machine.store

    expect(compactedChanges(restored)).toEqual(kept)
    expect(restored.sizeBytes).toBe(store.sizeBytes)
    expect(hashOf(restored)).toBe(hashOf(store))
  })

  test('has the rows that the general encoder writes', () => {
    const store = filledStore(300)
    const file = Buffer.from(snapshotFileOf(store))

    // The code that saves a store has an encoder of its own. Encode each change in the store's history with the general
    // one (`changeRow`) too, and look for those bytes. The reader points to a change by its page and its place in that.
    const reader = store.log.read(/* through */ store.revision)
    while (reader.next()) {
      const { page, place } = reader
      const { key, value } = changeRow(page.keyValue(place, /* withValue */ true), page.position(place))
      expect(file.includes(Buffer.concat([key, value]))).toBe(true)
    }
  })

  test('has its roles, however long their names are', async () => {
    const store = storeWithLongNames()

    const { machine } = await restoreFrom(snapshotFileOf(store))

    expect([...machine.store.users.roles.keys()].toSorted()).toEqual([...store.users.roles.keys()].toSorted())
  })

  test('is a point-in-time state, despite concurrent writes, compactions and reclaiming', async () => {
    const store = filledStore(1000)
    const { revision } = store
    store.apply({ type: 'compact', revision: revision - 400, physical: false })
    const hash = hashOf(store)

    // This callback runs before each step of the save.
    const file = snapshotFileOf(store, () => {
      store.apply(putOf(bytes('key 1'), bytes('later')))
      store.apply({ type: 'compact', revision: store.revision, physical: false })
      store.reclaim(100)
    })

    const { machine } = await restoreFrom(file)
    expect(machine.store.revision).toBe(revision)
    expect(machine.store.compacted).toBe(revision - 400)
    expect(hashOf(machine.store)).toBe(hash)
  })
})

// Debian's etcd-server has etcdutl, and its etcd-client an etcdctl that can do the same.
const etcdTool = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl'

test.runIf(canUse(etcdTool)).each([
  { what: '3000 writes', makeStore: () => filledStore(3000) },
  { what: 'long names', makeStore: storeWithLongNames },
])("etcd's own tool accepts a saved store with $what", ({ makeStore }) => {
  using folder = temporaryFolder()
  const path = join(folder.path, 'snapshot.db')
  const store = makeStore()
  writeFileSync(path, snapshotFileOf(store))

  const { stdout, stderr } = spawnSync(etcdTool, ['snapshot', 'status', path, '-w', 'json'], { encoding: 'utf8' })
  expect(JSON.parse(stdout || stderr)).toMatchObject({ revision: store.revision })
})
