import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import zlib from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { context, folder, followedBy, open, run, save, sumOf } from '../../../../test/fixtures/sqlite-store.ts'
import { digestOf, keeperOf, openMigrated } from '../../../../test/fixtures/sqlite/digests.ts'
import { isSame } from '../../../machine/index.ts'

// Goal: members with the same rows have the same checksums, whatever their commits, restarts and software versions.
//
// Members compare a _digest_ of their databases, with `isSame`. It has these checksums:
//
// - `sum` is the main one. It can differ between versions of Node.js, and then a corrected form of it decides.
// - The _migration sum_ covers the rows that the last migration wrote.
// - The _running sum_ covers what `sum` omits, such as virtual tables. It is not compared while it is unknown.
//   `keeperOf(store)` gives access to it.
//
// `open()` gives a store with the tables `t`, whose column `v` is unique, and `loose`. `followedBy(sql)` is version 2
// of its machine, with that migration. `openMigrated(sql)` inserts the row 1 into `t`, and then runs the migration.
// `run` applies SQL as a command, and `save` commits to the file.

const virtualTables = `CREATE VIRTUAL TABLE x USING rtree (id, a, b, +v); CREATE VIRTUAL TABLE f USING fts5 (v)`
/**
 * Statements that fill, change and mostly empty both virtual tables. The order of insertion affects only their layout.
 */
const fill = (order: string): string[] => [
  `WITH RECURSIVE n (i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 400)
   INSERT INTO x SELECT i, i * 37 % 101, 200 + i, 'row ' || i FROM n ORDER BY i ${order}`,
  `INSERT INTO f (rowid, v) SELECT id, v FROM x ORDER BY id ${order}`,
  `INSERT INTO loose VALUES (char(0)), (x'')`,
  'UPDATE x SET a = -a WHERE id % 3 = 0',
  'UPDATE x SET v = NULL WHERE id % 2 = 0',
  `UPDATE f SET v = '' WHERE rowid % 2 = 0`,
  'DELETE FROM x WHERE id > 20',
  'DELETE FROM f WHERE rowid > 20',
]

test('the checksums depend neither on the layout of indexes, nor on commits, restarts and lost transactions', () => {
  const steady = openMigrated(virtualTables)
  for (const sql of fill('ASC')) run(steady, sql)

  // The other member inserts in reverse, loses a transaction and rolls back a command after each statement, and
  // restarts once.
  const directory = folder()
  let store = openMigrated(virtualTables, { directory })
  for (const [at, sql] of fill('DESC').entries()) {
    run(store, sql)

    // A command must not say OR ROLLBACK. This one hides it behind a byte order mark, which SQLite ignores. The value 1
    // already exists, so SQLite ends the whole transaction.
    expect(() => run(store, 'INSERT OR \ufeffROLLBACK INTO t (v) VALUES (char(0)), (1)')).toThrow('UNIQUE')
    store.apply((db) => db.prepare('DELETE FROM x').run(), context)
    store.rollback()

    save(store, at + 1)
    if (at === 3) {
      store.close()
      store = open(directory, followedBy(virtualTables))
    }
  }

  expect(digestOf(store)).toEqual(digestOf(steady))
})

test('a migration that is rolled back leaves the checksums unchanged', () => {
  const store = open(undefined, followedBy(`${virtualTables}; INSERT INTO f VALUES ('a')`))
  run(store, 'INSERT INTO t (v) VALUES (char(0))')
  const before = digestOf(store)

  store.migrate(2, context)
  store.rollback()

  expect(digestOf(store)).toEqual(before)
})

test('an empty blob neither causes nor hides a difference on Node.js 24', () => {
  const { crc32 } = zlib
  const useCrc32 = (replacement: typeof crc32): void => {
    zlib.crc32 = replacement
    syncBuiltinESMExports()
  }
  onTestFinished(() => useCrc32(crc32))

  // The `crc32` of Node.js 24 returns 0 for an empty blob.
  const node24Crc32: typeof crc32 = (data, sum) => {
    const isEmptyBlob = typeof data !== 'string' && data.byteLength === 0
    return isEmptyBlob ? 0 : crc32(data, sum)
  }
  const digestWith = (id: number, implementation: typeof crc32) => {
    useCrc32(implementation)
    const store = open()
    run(store, `INSERT INTO t (id, v) VALUES (${id}, x'')`)
    return digestOf(store)
  }

  // The main checksums differ between the versions of Node.js, but the corrected ones match if the rows do.
  expect(digestWith(1, node24Crc32).sum).not.toBe(digestWith(1, crc32).sum)
  expect(isSame(digestWith(1, node24Crc32), digestWith(1, crc32))).toBe(true)
  expect(isSame(digestWith(1, node24Crc32), digestWith(2, node24Crc32))).toBe(false)
})

test('after an earlier release has written the database, the running checksum is compared from its reset on', () => {
  const directory = folder()
  const steady = openMigrated(virtualTables)
  const before = openMigrated(virtualTables, { directory })
  run(steady, `INSERT INTO f VALUES ('a')`)
  save(before, 1)
  before.close()

  // An earlier release applies the same command, without updating the running checksum. It also removes a space in
  // `synod_state.migrations`, by which this release marks its checksums as up to date.
  const earlier = new DatabaseSync(join(directory, 'state.sqlite'))
  earlier.exec(`INSERT INTO f VALUES ('a'); UPDATE synod_state SET migrations = trim(migrations)`)
  earlier.close()

  // The running checksum is now unknown, and so is not compared.
  const upgraded = open(directory, followedBy(virtualTables))
  expect(isSame(digestOf(upgraded), digestOf(steady))).toBe(true)

  for (const store of [steady, upgraded]) keeperOf(store).resetRunningSum()
  expect(isSame(digestOf(upgraded), digestOf(steady))).toBe(true)

  // Only the running checksum covers a change of the virtual table.
  run(upgraded, `UPDATE f SET v = 'b'`)
  expect(sumOf(upgraded)).toBe(sumOf(steady))
  expect(isSame(digestOf(upgraded), digestOf(steady))).toBe(false)
})

test('a change that is too large for a session makes the checksum unknown, and stops nothing', () => {
  // An SQLite session records the changes from which the running checksum is computed. Make the newest session fail, as
  // it does when its changes exceed 2 GiB.
  const sessions = vi.spyOn(DatabaseSync.prototype, 'createSession')
  onTestFinished(() => sessions.mockRestore())
  const store = openMigrated(virtualTables, { directory: folder() })
  const currentSession = sessions.mock.results.at(-1)?.value
  vi.spyOn(currentSession, 'changeset').mockImplementation(() => {
    throw new Error('out of memory')
  })

  save(store, 1)
  expect(keeperOf(store).lacksRunningSum).toBe(true)

  keeperOf(store).resetRunningSum()
  const [, runningSum] = keeperOf(store).extraSums()
  expect(runningSum).toBe(0)
})
