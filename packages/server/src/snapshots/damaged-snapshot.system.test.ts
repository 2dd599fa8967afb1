import { describe, expect, test } from 'vitest'
import { random, seeded } from 'synod/internal/core'
import {
  bytes,
  changeRow,
  etcdFile,
  refusalOf,
  restoreFrom,
  savedByEtcd,
  savedRevision,
} from '../../test/fixtures/snapshots/snapshot-files.ts'
import { encode } from '../proto/codec.ts'
import type { Row } from './bbolt/bbolt-format.ts'
import { pageBytes } from './bbolt/bbolt-pages.ts'
import { leaseRow } from './etcd-rows.ts'
import { SnapshotUnusable } from './snapshot-unusable.ts'

// A damaged snapshot file is refused, with the cause and advice. `savedByEtcd` is a real file from etcd 3.5.30, and
// `etcdFile` builds one from the rows of its buckets. `refusalOf` checks that a file is refused, and returns the error.

describe('a damaged file', () => {
  test('is refused if it is truncated', async () => {
    const cut = savedByEtcd.subarray(0, 30_000)

    expect(await refusalOf(cut)).toMatch(/is truncated: it has 30000 bytes.*Copy or save it again/)
  })

  test('is refused if one bit has changed', async () => {
    const changed = Buffer.from(savedByEtcd)
    changed[20_000] = changed.readUInt8(20_000) ^ 1

    expect(await refusalOf(changed)).toMatch(/does not match its checksum.*Copy or save it again/)
  })

  test('is read without its checksum only on request', async () => {
    const sha256Bytes = 32
    const database = savedByEtcd.subarray(0, -sha256Bytes)

    expect(await refusalOf(database)).toMatch(/does not end with a checksum.*--skip-hash-check/)
    const { machine } = await restoreFrom(database, { skipHashCheck: true })
    expect(machine.store.revision).toBe(savedRevision)
  })

  test('is refused if it is not a database at all', async () => {
    for (const other of ['', 'text', 'x'.repeat(100_000)])
      expect(await refusalOf(bytes(other))).toMatch('is not a snapshot, or its first pages are damaged')
  })

  test("is refused with advice if it begins like a member's internal snapshot", async () => {
    expect(await refusalOf(bytes('SYNODSNP and more'))).toMatch('synod snapshot save')
  })

  const kv = { key: bytes('k'), value: bytes('v'), createRevision: 2, modRevision: 2, version: 1, lease: 0n }
  // The valid types of a permission are 0 to 2.
  const role = { name: 'r', permissions: [{ type: 258, key: bytes('k'), rangeEnd: bytes('') }] }
  test.for<{ what: string; buckets: Record<string, Row[]> }>([
    { what: 'a creation revision', buckets: { key: [changeRow({ ...kv, createRevision: -2 })] } },
    { what: 'a version', buckets: { key: [changeRow({ ...kv, version: -1 })] } },
    { what: 'a TTL', buckets: { lease: [leaseRow(1n, -5)] } },
    { what: 'the auth revision', buckets: { auth: [{ key: bytes('authRevision'), value: Buffer.alloc(8, 0xff) }] } },
    { what: 'a permission type', buckets: { authRoles: [{ key: bytes('r'), value: encode('authpb.Role', role) }] } },
  ])('is refused if $what is out of range', async ({ buckets }) => {
    const file = etcdFile(buckets)

    expect(await refusalOf(file, { skipHashCheck: true })).toMatch(/is damaged: .* cannot be read/)
  })

  test('is refused if the bumped revision is out of range', async () => {
    // `bumpRevision` is added to the snapshot's newest revision, so the sum is no longer a safe integer.
    expect(await refusalOf(savedByEtcd, { bumpRevision: Number.MAX_SAFE_INTEGER })).toMatch('a smaller --bump-revision')
  })

  test('causes no other kind of failure, wherever the damage is', async () => {
    const state = seeded(1)
    const draw = (below: number): number => Math.floor(random(state) * below)
    const unexpected: unknown[] = []

    for (let i = 0; i < 300; i++) {
      const damaged = Buffer.from(savedByEtcd)
      // Change one byte in one of the file's 14 pages. It is among the page's first 200, where most references are.
      const at = draw(14) * pageBytes + draw(200)
      damaged[at] = draw(256)
      const error: unknown = await restoreFrom(damaged, { skipHashCheck: true }).then(
        () => undefined,
        (failure: unknown) => failure,
      )
      if (error !== undefined && !(error instanceof SnapshotUnusable)) unexpected.push(error)
    }

    expect(unexpected).toEqual([])
  })
})
