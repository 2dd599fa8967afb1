import { describe, expect, test } from 'vitest'
import { present } from 'synod/internal/core'
import { rangeOf } from 'synod/internal/store'
import {
  bytes,
  changeRow,
  compactedChanges,
  etcdFile,
  refusalOf,
  restoreFrom,
  savedByEtcd,
  savedRevision,
  snapshotFileOf,
} from '../../test/fixtures/snapshots/snapshot-files.ts'
import { isPasswordHash } from '../users/bcrypt-hash.ts'
import type { Row } from './bbolt/bbolt-format.ts'
import { revisionKey } from './etcd-rows.ts'
import type { ReadSnapshot } from './read-snapshot.ts'

// Synod restores the snapshot files that etcd writes. `savedByEtcd` is a real one, from etcd 3.5.30. `etcdFile` builds
// others from the rows of their buckets: `key` has a `changeRow` for each change of a key, where version 0 stands for a
// deletion, and `meta` has etcd's bookkeeping, such as the revision of the last compaction. `snapshotFileOf` saves a
// store as Synod does, and `refusalOf` returns the error for a file that cannot be restored.

/** Returns `[value]` of the key at a revision (0 for the newest), `[]` if it is absent, or the error's message. */
function valueOf({ machine }: ReadSnapshot, key: string, revision = 0): unknown {
  const found = machine.store.range({ ...rangeOf(bytes(key)), revision })
  return found.type === 'range' ? found.kvs.map(({ value }) => Buffer.from(value).toString()) : found.message
}

// The expected values are those that etcd had when it saved the file.
describe('a file saved by etcd', () => {
  test('restores keys and their history', async () => {
    const found = await restoreFrom(savedByEtcd)
    const { store } = found.machine

    expect(store.revision).toBe(savedRevision)
    expect(store.compacted).toBe(6)
    expect(store.tree.count).toBe(186)
    // The key `changed` had the value 2 at the compaction. It was deleted at revision 7, and later put again.
    expect(valueOf(found, 'changed')).toEqual(['4'])
    expect(valueOf(found, 'changed', 7)).toEqual([])
    expect(valueOf(found, 'changed', 6)).toEqual(['2'])
    expect(valueOf(found, 'changed', 5)).toMatch('compacted')
    expect(valueOf(found, 'long')).toEqual(['x'.repeat(10_000)])
  })

  test('restores a lease with its key', async () => {
    const { machine } = await restoreFrom(savedByEtcd)

    const lease = present(machine.store.leases.get(77n), 'the lease was saved')
    expect([...lease.keys].map(({ text }) => text)).toEqual(['leased'])
  })

  test('restores users and roles', async () => {
    const { machine } = await restoreFrom(savedByEtcd)
    const { users, roles } = machine.store.users

    expect([...users.keys()]).toEqual(['alice'])
    expect([...roles.keys()]).toEqual(['reader'])
    const password = present(users.get('alice')?.password, 'the user was saved')
    expect(isPasswordHash(password)).toBe(true)
  })

  test('keeps its users and roles when Synod saves it again', async () => {
    const authOf = ({ machine }: ReadSnapshot): object => {
      const { enabled, revision, users, roles } = machine.store.users
      return { enabled, revision, users, roles }
    }
    const first = await restoreFrom(savedByEtcd)

    const second = await restoreFrom(snapshotFileOf(first.machine.store))

    expect(authOf(second)).toEqual(authOf(first))
  })

  test('can start at a later revision, and reads of older revisions then fail', async () => {
    const bumpedRevision = savedRevision + 1000

    const found = await restoreFrom(savedByEtcd, { bumpRevision: 1000 })

    expect(found.machine.store.revision).toBe(bumpedRevision)
    expect(found.machine.store.compacted).toBe(bumpedRevision)
    expect(valueOf(found, 'changed')).toEqual(['4'])
    expect(valueOf(found, 'changed', savedRevision)).toMatch('compacted')

    // The raised revision survives another round trip.
    const again = await restoreFrom(snapshotFileOf(found.machine.store))
    expect(again.machine.store.revision).toBe(bumpedRevision)
  })
})

describe("the import of etcd's history", () => {
  test('finishes a compaction that etcd had scheduled, and tolerates expired leases', async () => {
    const kv = { key: bytes('k'), createRevision: 2, modRevision: 2, version: 1, value: bytes('1'), lease: 0n }
    const deleted = { ...kv, version: 0 }
    const keys = [
      // The finished compaction has removed the put of `gone`, but kept its deletion at the compacted revision, 3.
      changeRow({ ...deleted, key: bytes('gone'), modRevision: 3 }),
      changeRow({ ...kv, modRevision: 4, version: 3 }),
      // The file has no row for lease 9, so that lease has expired.
      changeRow({ ...kv, modRevision: 5, version: 4, lease: 9n }),
      changeRow({ ...kv, key: bytes('gone'), createRevision: 7, modRevision: 7 }),
    ]
    // etcd had finished the compaction at revision 3, but not yet the one at revision 6.
    const meta = [
      { key: bytes('finishedCompactRev'), value: revisionKey(3, 0) },
      { key: bytes('scheduledCompactRev'), value: revisionKey(6, 0) },
    ]

    const found = await restoreFrom(etcdFile({ key: keys, meta }), { skipHashCheck: true })
    expect(found.machine.store.revision).toBe(7)
    expect(found.machine.store.compacted).toBe(6)
    expect(valueOf(found, 'k')).toEqual(['1'])
    expect(valueOf(found, 'gone')).toEqual(['1'])
    expect(valueOf(found, 'gone', 6)).toEqual([])

    // Only changes before the compaction may be missing. After version 4, the versions 5 to 8 are missing here.
    const missing = [...keys, changeRow({ ...kv, modRevision: 8, version: 9 })]
    expect(await refusalOf(etcdFile({ key: missing, meta }), { skipHashCheck: true })).toMatch('does not follow')
  })

  test('can be watched from its compacted revision only if it has kept the deletions', async () => {
    // Revision 3 puts k and deletes `gone`, and is the compacted one. The row `consistent_index` marks etcd's files.
    const put = { key: bytes('k'), createRevision: 3, modRevision: 3, version: 1, value: bytes('1'), lease: 0n }
    const rows = [changeRow(put), changeRow({ ...put, key: bytes('gone'), version: 0 }, /* position */ 1)]
    const compaction = { key: bytes('finishedCompactRev'), value: revisionKey(3, 0) }
    const byEtcd = [{ key: bytes('consistent_index'), value: new Uint8Array(8) }, compaction]

    /** Returns the events of the compacted revision, or undefined if a watch cannot start there. */
    const changesOf = async (keys: readonly Row[], meta: readonly Row[]): Promise<string[] | undefined> => {
      const { machine } = await restoreFrom(etcdFile({ key: keys, meta }), { skipHashCheck: true })
      return compactedChanges(machine.store)
    }

    expect(await changesOf(rows, byEtcd)).toEqual(['put k', 'delete gone'])
    // Earlier releases of etcd have dropped the deletions, which may leave no row of that revision.
    expect(await changesOf([], byEtcd)).toBeUndefined()
    // Earlier releases of Synod have dropped them too. Their files lack etcd's mark.
    expect(await changesOf(rows.slice(0, 1), [compaction])).toBeUndefined()
  })

  test("keeps an expired lease in a key's history, and detaches it only from the newest change", async () => {
    // The file has no row for lease 9, so that lease has expired.
    const kv = { key: bytes('k'), createRevision: 2, value: bytes('1'), lease: 9n }
    const keys = [2, 3].map((modRevision) => changeRow({ ...kv, modRevision, version: modRevision - 1 }))

    const { machine } = await restoreFrom(etcdFile({ key: keys }), { skipHashCheck: true })

    expect(machine.store.range({ ...rangeOf(kv.key), revision: 2 })).toMatchObject({ kvs: [{ lease: 9n }] })
    expect(machine.store.range({ ...rangeOf(kv.key), revision: 3 })).toMatchObject({ kvs: [{ lease: 0n }] })
  })
})
