import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { describe, expect, test, vi } from 'vitest'
import { present, random, seeded } from 'synod/internal/core'
import { putOf, rangeOf, Store } from 'synod/internal/store'
import { encode } from '../proto/codec.ts'
import { isPasswordHash } from '../users/passwords.ts'
import { run, temporaryFolder } from '../../test/fixtures/processes.ts'
import { pageKinds } from './bbolt-format.ts'
import type { Row } from './bbolt-format.ts'
import { ProtoWriter, writeKeyValueFields } from 'synod/internal/wire'
import type { KeyValue } from 'synod/internal/store'
import { BboltFile } from './bbolt-reader.ts'
import { BboltWriter } from './bbolt-writer.ts'
import { leaseRow, revisionKey } from './etcd-rows.ts'
import { readSnapshot } from './read-snapshot.ts'
import type { ReadOptions, ReadSnapshot } from './read-snapshot.ts'
import { SnapshotUnusable } from './snapshot-unusable.ts'
import { StoreDatabase } from './store-database.ts'
import { canUse } from '../../../../scripts/programs.ts'

// Goal: a store survives a round trip through a file that etcd's tools can read, and a damaged file is refused. Method:
// saved stores, a file saved by etcd 3.5.30, and damaged copies of both.
//
// The file is a bbolt database, followed by its SHA-256. Its tables are called buckets. The bucket `key` has one row
// for each change of a key, and `meta` has etcd's bookkeeping, such as the revision of the last compaction.

const asSaved: ReadOptions = { skipHashCheck: false, bumpRevision: 0, markCompacted: false }
const fromEtcd = gunzipSync(readFileSync(join(import.meta.dirname, '../../testdata/snapshots/etcd-3.5.db.gz')))

const bytes = (text: string): Uint8Array => Buffer.from(text)

/** Restores a store from the bytes of a snapshot file. The store is `machine.store` in the result. */
async function read(file: Uint8Array, options: Partial<ReadOptions> = {}): Promise<ReadSnapshot> {
  using folder = temporaryFolder()
  const path = join(folder.path, 'snapshot.db')
  writeFileSync(path, file)
  return await readSnapshot(path, { ...asSaved, ...options })
}

/** Checks that the file is refused, and returns the error. */
async function refusalOf(file: Uint8Array, options: Partial<ReadOptions> = {}): Promise<string> {
  const error: unknown = await read(file, options).catch((failure: unknown) => failure)
  expect(error).toBeInstanceOf(SnapshotUnusable)
  return String(error)
}

/**
 * A change as etcd stores it. `position` is its place among the changes of its revision. Version 0 stands for a
 * deletion: that row's key ends with `t` for tombstone, and its value has only protobuf field 1, the deleted key.
 */
function changeRow(kv: KeyValue, position: number): Row {
  const isDeletion = kv.version === 0
  const out = new ProtoWriter()
  if (isDeletion) out.bytes(1, kv.key)
  else writeKeyValueFields(out, kv)
  return {
    key: Buffer.concat([revisionKey(kv.modRevision, position), bytes(isDeletion ? 't' : '')]),
    value: out.finish(),
  }
}

/** The file that etcd would save with these rows in `key`, `meta` and other buckets, but without the checksum. */
function etcdFile(keys: readonly Row[], meta: readonly Row[], others: Record<string, Row[]> = {}): Uint8Array {
  const buckets = Object.entries({ key: keys, meta, ...others }).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const writer = new BboltWriter(buckets.map(([name, rows]) => ({ name, rows: () => rows })))
  // The writer's first pass only computes the layout.
  for (const _ of writer.layOut()) continue
  return Buffer.concat([...writer.chunks()])
}

/**
 * Returns the bytes of the store's snapshot file. `between` is called before each step, to let other work interleave.
 */
function save(store: Store, between: () => void = () => {}): Uint8Array {
  const database = new StoreDatabase(store)
  do between()
  while (!database.prepare())

  const pages: Uint8Array[] = []
  between()
  for (let page = database.next(); page !== undefined; page = database.next()) {
    pages.push(page)
    between()
  }
  database.close()

  const file = Buffer.concat(pages)
  expect(file.length).toBe(database.size)
  return Buffer.concat([file, createHash('sha256').update(file).digest()])
}

/** The checksum of the store's history up to its newest revision, which `hashKv` selects by 0. */
function hashOf(store: Store): number {
  const hash = store.hashKv(0)
  if ('type' in hash) throw new Error(hash.message)
  return hash.finish()
}

/** The compacted revision's events, or undefined if a watch cannot start there. */
function compactedChanges(store: Store): string[] | undefined {
  if (!store.hasCompactedRevision) return undefined
  const changes: string[] = []
  const after = store.compacted - 1
  const reader = store.log.read(/* through */ store.compacted, after)
  while (reader.next()) {
    const { key, version } = reader.page.keyValue(reader.place, /* withValue */ false)
    changes.push(`${version === 0 ? 'delete' : 'put'} ${Buffer.from(key).toString()}`)
  }
  reader.close()
  return changes
}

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

describe('a store that was saved', () => {
  test.each([0, 1, 3000])('is restored unchanged, with %i writes', async (count) => {
    const store = filledStore(count)

    const { machine } = await read(save(store))

    expect(machine.store.revision).toBe(store.revision)
    expect(hashOf(machine.store)).toBe(hashOf(store))
    const leases = (from: Store): unknown[] =>
      [...from.leases.values()]
        .toSorted((a, b) => Number(a.id - b.id))
        .map(({ id, ttlSeconds, keys }) => [id, ttlSeconds, keys.size])
    expect(leases(machine.store)).toEqual(leases(store))
  })

  test('has a storage version that etcd 3.6 accepts', () => {
    using folder = temporaryFolder()
    const path = join(folder.path, 'snapshot.db')
    writeFileSync(path, save(new Store()))

    const file = new BboltFile(path)
    const rows = [...file.rows('meta')].map(({ key, value }) =>
      [key, value].map((part) => Buffer.from(part).toString()),
    )
    file.close()

    expect(rows).toEqual([['storageVersion', '3.6.0']])
  })

  // A transaction changes the `changedKeys`: it deletes a, and puts c. The store is then compacted at that revision.
  test.each([
    { compaction: 'a deletion', kept: ['delete a'], changedKeys: ['a'] },
    { compaction: 'a put and a deletion', kept: ['put c', 'delete a'], changedKeys: ['c', 'a'] },
    { compaction: 'a put', kept: ['put c'], changedKeys: ['c'] },
  ])('can be watched from a compaction at $compaction', async ({ kept, changedKeys }) => {
    const store = new Store()
    for (const key of ['a', 'b', 'c']) store.apply(putOf(bytes(key), bytes('1')))
    const remove = { type: 'deleteRange', key: bytes('a'), rangeEnd: bytes(''), prevKv: false } as const
    const changes = changedKeys.map((key) => (key === 'a' ? remove : putOf(bytes(key), bytes('2'))))
    store.apply({ type: 'txn', compare: [], success: changes, failure: [] })
    store.apply({ type: 'compact', revision: store.revision, physical: false })
    // Free everything that the compaction has made obsolete.
    while (store.reclaim(1));

    const restored = (await read(save(store))).machine.store

    expect(compactedChanges(restored)).toEqual(kept)
    expect([restored.sizeBytes, hashOf(restored)]).toEqual([store.sizeBytes, hashOf(store)])
  })

  test('has the rows that the general encoder writes', () => {
    const store = filledStore(300)
    const file = Buffer.from(save(store))

    // `StoreDatabase` has its own encoder. Encode each change with `changeRow` too, and look for those bytes.
    const reader = store.log.read(/* through */ store.revision)
    while (reader.next()) {
      const { key, value } = changeRow(reader.page.keyValue(reader.place, true), reader.page.position(reader.place))
      expect(file.includes(Buffer.concat([key, value]))).toBe(true)
    }
  })

  test('has its roles, however long their names are', async () => {
    const store = storeWithLongNames()

    const { machine } = await read(save(store))

    expect([...machine.store.users.roles.keys()].toSorted()).toEqual([...store.users.roles.keys()].toSorted())
  })

  test('is a point-in-time state, despite concurrent writes, compactions and reclaiming', async () => {
    const store = filledStore(1000)
    const { revision } = store
    store.apply({ type: 'compact', revision: revision - 400, physical: false })
    const hash = hashOf(store)

    const file = save(store, () => {
      store.apply(putOf(bytes('key 1'), bytes('later')))
      store.apply({ type: 'compact', revision: store.revision, physical: false })
      store.reclaim(100)
    })

    const { machine } = await read(file)
    expect([machine.store.revision, machine.store.compacted]).toEqual([revision, revision - 400])
    expect(hashOf(machine.store)).toBe(hash)
  })
})

describe('a large store', () => {
  test('is saved in steps, however many of its changes are obsolete', async () => {
    const store = new Store()
    for (let i = 0; i < 50_000; i++) store.apply(putOf(bytes('key'), bytes('value')))
    // An open reader keeps the obsolete changes from being reclaimed, as another snapshot would.
    const reader = store.log.read(/* through */ store.revision)
    store.apply({ type: 'compact', revision: store.revision, physical: false })

    // Count how many changes each step examines.
    const pages: { obsolete: () => boolean } = Object.getPrototypeOf(reader.page)
    const obsoleteChecks = vi.spyOn(pages, 'obsolete')
    let mostPerStep = 0
    const file = save(store, () => {
      mostPerStep = Math.max(mostPerStep, obsoleteChecks.mock.calls.length)
      obsoleteChecks.mockClear()
    })
    obsoleteChecks.mockRestore()

    expect(mostPerStep).toBeGreaterThan(0)
    expect(mostPerStep).toBeLessThan(20_000)
    expect(hashOf((await read(file)).machine.store)).toBe(hashOf(store))
  })

  test('is saved in steps, however many leases it has', () => {
    const store = new Store()
    for (let id = 1n; id <= 20_000n; id++) store.apply({ type: 'leaseGrant', id, ttlSeconds: 60 })
    const reader = store.leases.read()
    vi.spyOn(store.leases, 'read').mockReturnValue(reader)

    const database = new StoreDatabase(store)
    database.prepare()

    // One step has not read all leases.
    expect(reader.next()).toBeDefined()
    database.close()
  })

  test('interleaves branch pages with leaves, so that they are not held in memory until the end', () => {
    // Each row fills a leaf page of 4,096 bytes. A page's kind is at offset 8.
    const rows = Array.from({ length: 300 }, (_, i) => ({ key: revisionKey(i, 0), value: new Uint8Array(3000) }))

    const file = Buffer.from(etcdFile(rows, []))
    const kinds = Array.from({ length: file.length / 4096 }, (_, page) => file.readUInt16LE(page * 4096 + 8))

    // The first branch page comes within the first half of the 300 leaves.
    expect(kinds.indexOf(pageKinds.branch)).toBeLessThan(150)
  })

  test('is restored with a heap that is too small for one object per key', async () => {
    const count = 400_000
    const kv = { createRevision: 2, modRevision: 2, version: 1, value: bytes('v'), lease: 9n }
    // All are compacted, and have an expired lease.
    const keys = Array.from({ length: count }, (_, i) => changeRow({ ...kv, key: bytes(`${i}`.padStart(60)) }, i))
    using folder = temporaryFolder()
    const path = join(folder.path, 'snapshot.db')
    writeFileSync(path, etcdFile(keys, [{ key: bytes('finishedCompactRev'), value: revisionKey(2, 0) }]))

    const args = ['snapshot', 'restore', path, '--skip-hash-check', '--data-dir', join(folder.path, 'data')]
    const { stdout, stderr } = await run(args, { env: { NODE_OPTIONS: '--max-old-space-size=32' } })

    expect(stdout + stderr).toContain(`Restored ${count} keys`)
  })
})

// Debian's etcd-server has etcdutl, and its etcd-client an etcdctl that can do the same.
const etcdTool = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl'

test.runIf(canUse(etcdTool)).each([
  ['3000 writes', () => filledStore(3000)],
  ['long names', storeWithLongNames],
])('etcd finds no fault in what is saved: %s', (_, makeStore) => {
  using folder = temporaryFolder()
  const path = join(folder.path, 'snapshot.db')
  const store = makeStore()
  writeFileSync(path, save(store))

  const { stdout, stderr } = spawnSync(etcdTool, ['snapshot', 'status', path, '-w', 'json'], { encoding: 'utf8' })
  expect(JSON.parse(stdout || stderr)).toMatchObject({ revision: store.revision })
})

describe('a file saved by etcd', () => {
  /**
   * The key's value at a revision (0 for the newest), as a list that is empty if the key is absent. Or else the error.
   */
  const valueOf = ({ machine }: ReadSnapshot, key: string, revision = 0): unknown => {
    const found = machine.store.range({ ...rangeOf(bytes(key)), revision })
    return found.type === 'range' ? found.kvs.map(({ value }) => Buffer.from(value).toString()) : found.message
  }

  test('restores keys, revisions, leases, users and roles', async () => {
    const found = await read(fromEtcd)
    const { store } = found.machine

    // These values are those that etcd had when it saved the file. The key `changed` was absent at revision 7.
    expect([store.revision, store.compacted, store.tree.count]).toEqual([14, 6, 186])
    expect(valueOf(found, 'changed')).toEqual(['4'])
    expect(valueOf(found, 'changed', 7)).toEqual([])
    expect(valueOf(found, 'changed', 6)).toEqual(['2'])
    expect(valueOf(found, 'changed', 5)).toMatch('compacted')
    expect(valueOf(found, 'long')).toEqual(['x'.repeat(10_000)])
    expect([...present(store.leases.get(77n), 'the lease was saved').keys].map(({ text }) => text)).toEqual(['leased'])

    const { users } = store
    expect([...users.users.keys(), ...users.roles.keys()]).toEqual(['alice', 'reader'])
    const alice = users.users.get('alice')?.password
    expect(isPasswordHash(present(alice, 'the user was saved'))).toBe(true)
    // The reverse direction: saving and reading it again gives what etcd had saved.
    const again = (await read(save(store))).machine.store.users
    expect([again.enabled, again.revision, again.users, again.roles]).toEqual([
      users.enabled,
      users.revision,
      users.users,
      users.roles,
    ])
  })

  test('finishes a compaction that etcd had scheduled, and tolerates expired leases', async () => {
    const kv = { key: bytes('k'), createRevision: 2, modRevision: 2, version: 1, value: bytes('1'), lease: 0n }
    const deleted = { ...kv, version: 0 }
    const keys = [
      // The finished compaction has removed the put of `gone`, but kept its deletion at the compacted revision, 3.
      changeRow({ ...deleted, key: bytes('gone'), modRevision: 3 }, 0),
      changeRow({ ...kv, modRevision: 4, version: 3 }, 0),
      changeRow({ ...kv, modRevision: 5, version: 4, lease: 9n }, 0),
      changeRow({ ...kv, key: bytes('gone'), createRevision: 7, modRevision: 7 }, 0),
    ]
    const meta = [
      { key: bytes('finishedCompactRev'), value: revisionKey(3, 0) },
      { key: bytes('scheduledCompactRev'), value: revisionKey(6, 0) },
    ]

    const found = await read(etcdFile(keys, meta), { skipHashCheck: true })
    expect([found.machine.store.revision, found.machine.store.compacted]).toEqual([7, 6])
    expect([valueOf(found, 'k'), valueOf(found, 'gone'), valueOf(found, 'gone', 6)]).toEqual([['1'], ['1'], []])

    // A history with a missing change is invalid.
    const missing = [...keys, changeRow({ ...kv, modRevision: 8, version: 9 }, 0)]
    expect(await refusalOf(etcdFile(missing, meta), { skipHashCheck: true })).toMatch('does not follow')
  })

  test('can be watched from its compacted revision only if it has kept the deletions', async () => {
    // Revision 3 puts k and deletes `gone`, and is the compacted one. The row `consistent_index` marks etcd's files.
    const put = { key: bytes('k'), createRevision: 3, modRevision: 3, version: 1, value: bytes('1'), lease: 0n }
    const rows = [changeRow(put, 0), changeRow({ ...put, key: bytes('gone'), version: 0 }, 1)]
    const compaction = { key: bytes('finishedCompactRev'), value: revisionKey(3, 0) }
    const byEtcd = [{ key: bytes('consistent_index'), value: new Uint8Array(8) }, compaction]

    const changesOf = async (keys: readonly Row[], meta: readonly Row[]): Promise<string[] | undefined> =>
      compactedChanges((await read(etcdFile(keys, meta), { skipHashCheck: true })).machine.store)

    expect(await changesOf(rows, byEtcd)).toEqual(['put k', 'delete gone'])
    // Earlier releases of etcd have dropped the deletions, which may leave no row of that revision.
    expect(await changesOf([], byEtcd)).toBeUndefined()
    // Earlier releases of Synod have dropped them too. Their files lack etcd's mark.
    expect(await changesOf(rows.slice(0, 1), [compaction])).toBeUndefined()
  })

  test("keeps an expired lease in a key's history, and detaches it only from the newest change", async () => {
    // The file has no row for lease 9, so that lease has expired.
    const kv = { key: bytes('k'), createRevision: 2, value: bytes('1'), lease: 9n }
    const keys = [2, 3].map((modRevision) => changeRow({ ...kv, modRevision, version: modRevision - 1 }, 0))

    const { store } = (await read(etcdFile(keys, []), { skipHashCheck: true })).machine

    expect([2, 3].map((revision) => store.range({ ...rangeOf(kv.key), revision }))).toMatchObject([
      { kvs: [{ lease: 9n }] },
      { kvs: [{ lease: 0n }] },
    ])
  })

  test('can start at a later revision, and watches of older revisions then fail', async () => {
    // The file's own revision is 14.
    const found = await read(fromEtcd, { bumpRevision: 1000, markCompacted: true })

    expect([found.machine.store.revision, found.machine.store.compacted]).toEqual([1014, 1014])
    expect(valueOf(found, 'changed')).toEqual(['4'])
    expect(valueOf(found, 'changed', 14)).toMatch('compacted')

    // The raised revision survives another round trip.
    expect((await read(save(found.machine.store))).machine.store.revision).toBe(1014)
  })
})

describe('a damaged file', () => {
  test('is refused with the cause and advice', async () => {
    const cut = fromEtcd.subarray(0, 30_000)
    expect(await refusalOf(cut)).toMatch(/is truncated: it has 30000 bytes.*Copy or save it again/)

    const changed = Buffer.from(fromEtcd)
    changed[20_000] = (changed[20_000] ?? 0) ^ 1
    expect(await refusalOf(changed)).toMatch(/does not match its checksum.*Copy or save it again/)

    // Without the SHA-256 at its end.
    const database = fromEtcd.subarray(0, -32)
    expect(await refusalOf(database)).toMatch(/does not end with a checksum.*--skip-hash-check/)
    expect((await read(database, { skipHashCheck: true })).machine.store.revision).toBe(14)

    for (const other of ['', 'text', 'x'.repeat(100_000)])
      expect(await refusalOf(bytes(other))).toMatch('is not a snapshot, or its first pages are damaged')
    expect(await refusalOf(bytes('SYNODSNP and more'))).toMatch('synod snapshot save')
  })

  const kv = { key: bytes('k'), value: bytes('v'), createRevision: 2, modRevision: 2, version: 1, lease: 0n }
  // The valid types of a permission are 0 to 2.
  const role = { name: 'r', permissions: [{ type: 258, key: bytes('k'), rangeEnd: bytes('') }] }
  test.for<[string, Record<string, Row[]>]>([
    ['a creation revision', { key: [changeRow({ ...kv, createRevision: -2 }, 0)] }],
    ['a version', { key: [changeRow({ ...kv, version: -1 }, 0)] }],
    ['a TTL', { lease: [leaseRow(1n, -5)] }],
    ['the auth revision', { auth: [{ key: bytes('authRevision'), value: Buffer.alloc(8, 0xff) }] }],
    ['a permission type', { authRoles: [{ key: bytes('r'), value: encode('authpb.Role', role) }] }],
  ])('is refused if %s is out of range', async ([, buckets]) => {
    expect(await refusalOf(etcdFile([], [], buckets), { skipHashCheck: true })).toMatch(/is damaged: .* cannot be read/)
  })

  test('is refused if the bumped revision is out of range', async () => {
    expect(await refusalOf(fromEtcd, { bumpRevision: Number.MAX_SAFE_INTEGER })).toMatch('a smaller --bump-revision')
  })

  test('causes no other kind of failure, wherever the damage is', async () => {
    const state = seeded(1)
    const draw = (below: number): number => Math.floor(random(state) * below)
    const unexpected: unknown[] = []

    for (let i = 0; i < 300; i++) {
      const damaged = Buffer.from(fromEtcd)
      // Damage the first 200 bytes of one of the first 14 pages, because most references are near a page's start.
      const at = draw(14) * 4096 + draw(200)
      damaged[at] = draw(256)
      const error: unknown = await read(damaged, { skipHashCheck: true }).then(
        () => undefined,
        (failure: unknown) => failure,
      )
      if (error !== undefined && !(error instanceof SnapshotUnusable)) unexpected.push(error)
    }

    expect(unexpected).toEqual([])
  })
})
