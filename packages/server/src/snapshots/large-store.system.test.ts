import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test, vi } from 'vitest'
import { putOf, Store } from 'synod/internal/store'
import { run, temporaryFolder } from '../../test/fixtures/processes.ts'
import {
  bytes,
  changeRow,
  etcdFile,
  hashOf,
  restoreFrom,
  snapshotFileOf,
} from '../../test/fixtures/snapshots/snapshot-files.ts'
import { headOffsets, pageKinds } from './bbolt/bbolt-format.ts'
import { pageBytes } from './bbolt/bbolt-pages.ts'
import { revisionKey } from './etcd-rows.ts'
import { StoreDatabase } from './store-database.ts'

// A large store is saved in short steps, so that the member can go on serving, and is saved and restored with little
// memory. `etcdFile` builds a bbolt database from the rows of its buckets, and `changeRow` is etcd's row for one put.

describe('a large store', () => {
  test('is saved in steps, however many of its changes are obsolete', async () => {
    const store = new Store()
    for (let i = 0; i < 50_000; i++) store.apply(putOf(bytes('key'), bytes('value')))
    // An open reader keeps the obsolete changes from being reclaimed, as another snapshot would.
    const reader = store.log.read(/* through */ store.revision)
    store.apply({ type: 'compact', revision: store.revision, physical: false })

    // Count how many changes each step examines. The store keeps its changes in pages, whose method `obsolete` is asked
    // about each one, so spy on their prototype. The callback of `snapshotFileOf` runs before each step.
    const pages: { obsolete: () => boolean } = Object.getPrototypeOf(reader.page)
    const obsoleteChecks = vi.spyOn(pages, 'obsolete')
    let mostPerStep = 0
    const file = snapshotFileOf(store, () => {
      mostPerStep = Math.max(mostPerStep, obsoleteChecks.mock.calls.length)
      obsoleteChecks.mockClear()
    })
    obsoleteChecks.mockRestore()

    // A step examines about 16,384 changes. If obsolete ones did not count, a single step would examine all 50,000.
    expect(mostPerStep).toBeGreaterThan(0)
    expect(mostPerStep).toBeLessThan(20_000)
    expect(hashOf((await restoreFrom(file)).machine.store)).toBe(hashOf(store))
  })

  test('is saved in steps, however many leases it has', () => {
    const store = new Store()
    for (let id = 1n; id <= 20_000n; id++) store.apply({ type: 'leaseGrant', id, ttlSeconds: 60 })
    // Make the snapshot use this reader, so that the test can see how far it has got.
    const reader = store.leases.read()
    vi.spyOn(store.leases, 'read').mockReturnValue(reader)

    const database = new StoreDatabase(store)
    database.prepare()

    // `prepare` takes one step, which reads at most 16,384 leases. So some are left.
    expect(reader.next()).toBeDefined()
    database.close()
  })

  test('interleaves branch pages with leaves, so that they are not held in memory until the end', () => {
    // A bbolt file is a B+ tree: leaf pages hold the rows, and branch pages point to the leaves. Each of these rows is
    // so large that it needs a leaf page of its own.
    const rows = Array.from({ length: 300 }, (_, i) => ({ key: revisionKey(i, 0), value: new Uint8Array(3000) }))

    const file = Buffer.from(etcdFile({ key: rows }))
    const pageCount = file.length / pageBytes
    const kinds = Array.from({ length: pageCount }, (_, page) => file.readUInt16LE(page * pageBytes + headOffsets.kind))

    // The first branch page comes within the first half of the 300 leaves.
    expect(kinds.indexOf(pageKinds.branch)).toBeLessThan(150)
  })

  test('is restored with a heap that is too small for one object per key', async () => {
    // The command itself uses about a third of this heap. In a `Map`, each of these keys would take over 100 bytes.
    const smallHeap = '--max-old-space-size=16 --max-semi-space-size=1'
    const count = 140_000
    const kv = { createRevision: 2, modRevision: 2, version: 1, value: bytes('v'), lease: 9n }
    // All keys are from revision 2, at which the file is compacted. Their lease has expired: the file does not have it.
    const keys = Array.from({ length: count }, (_, i) => changeRow({ ...kv, key: bytes(`${i}`.padStart(60)) }, i))
    using folder = temporaryFolder()
    const path = join(folder.path, 'snapshot.db')
    writeFileSync(path, etcdFile({ key: keys, meta: [{ key: bytes('finishedCompactRev'), value: revisionKey(2, 0) }] }))

    const args = ['snapshot', 'restore', path, '--skip-hash-check', '--data-dir', join(folder.path, 'data')]
    const { stdout, stderr } = await run(args, { env: { NODE_OPTIONS: smallHeap } })

    expect(stdout + stderr).toContain(`Restored ${count} keys`)
  })
})
