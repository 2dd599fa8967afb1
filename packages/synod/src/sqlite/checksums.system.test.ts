import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import zlib from 'node:zlib'
import { expect, onTestFinished, test, vi } from 'vitest'
import { context, folder, followedBy, open, run, save, sumOf } from '../../test/fixtures/sqlite-store.ts'
import { perform, tentatively, type Store } from '../../test/fixtures/sqlite-store.ts'
import { present } from '../core/index.ts'
import { isSame, type ExtraSumsKeeper } from '../machine/index.ts'

// Goal: the checksums of two members differ if their rows do, and not because of commits, restarts or Node.js versions.
//
// Members compare a _digest_ of their databases, with `isSame`. Besides the main checksum, `sum`, it has two `extra`
// ones for what `sum` omits: one for migrations, and a _running_ one that each command updates.
//
// `open()` gives a store with the tables `t`, whose column `v` is unique, and `loose`. `followedBy(sql)` is version 2
// of its machine, with that migration. `run` applies SQL as a command, and `save` commits to the file.

const keeperOf = (store: Store) => store as Store & ExtraSumsKeeper
const digestOf = (store: Store) => ({
  ...present(store.digest().step(), 'one step'),
  extra: keeperOf(store).extraSums(),
})

/** Returns a store with one row in table `t`, which has then run this migration at the time `now`. */
function migrated(migration: string, directory?: string, now = 0): Store {
  const store = open(directory, followedBy(migration))
  run(store, 'INSERT INTO t (v) VALUES (1)')
  tentatively(store, () => store.migrate(2, { ...context, now }))
  return store
}

const virtual = (module: string): string => `CREATE VIRTUAL TABLE x USING ${module}`
/** Pairs of a migration and a command. `$n` stands for a number that differs between members. */
const writes = [
  ['', `UPDATE t SET v = 'a' || char(0) || $n`],
  [virtual('fts5 (v)'), `INSERT INTO x VALUES ('word' || $n)`],
  [`${virtual('fts4 (v)')}; INSERT INTO x VALUES ('a')`, `UPDATE x SET v = 'word' || $n`],
  [virtual(`fts5 (v, content = '')`), `INSERT INTO x (rowid, v) VALUES ($n, 'a')`],
  [`${virtual('rtree (id, a, b)')}; INSERT INTO x VALUES (1, 0, 9)`, 'UPDATE x SET b = $n'],
  [virtual('rtree (id, a, b, +v)'), 'INSERT INTO x VALUES (1, 0, 1, $n)'],
  [virtual('geopoly (v)'), 'INSERT INTO x VALUES (geopoly_regular(0, $n, 1, 4), 1)'],
]

test.each(writes)('a difference is found after the migration "%s" and the command %s', (migration, sql) => {
  const digestWith = (n: number) => {
    const store = migrated(migration)
    run(store, sql.replace('$n', `${n}`))
    return digestOf(store)
  }

  expect(isSame(digestWith(1), digestWith(1))).toBe(true)
  expect(isSame(digestWith(1), digestWith(2))).toBe(false)
})

test.each([
  ...writes.map((statements) => statements.join('; ')),
  'UPDATE T SET v = $n',
  'DELETE FROM t WHERE v = $n',
  'CREATE TABLE u AS SELECT $n AS v; ALTER TABLE loose RENAME TO old; ALTER TABLE u RENAME TO loose',
  'CREATE TRIGGER g AFTER DELETE ON t BEGIN INSERT INTO loose VALUES ($n); END; DELETE FROM t',
])('a difference is found after the migration %s', (sql) => {
  // Members run the same migration text, so the difference comes from the time: `unixepoch()` is n.
  const digestWith = (n: number) => digestOf(migrated(sql.replace('$n', 'unixepoch()'), undefined, 1000 * n))

  expect(isSame(digestWith(1), digestWith(1))).toBe(true)
  expect(isSame(digestWith(1), digestWith(2))).toBe(false)
})

// The second row violates UNIQUE. FAIL keeps the first row, so the digests differ. ABORT keeps nothing.
test.each([
  ['FAIL', false],
  ['ABORT', true],
])('only the rows that INSERT OR %s keeps after an error are compared', (resolution, areEqual) => {
  const digestWith = (n: number) => {
    const store = open()
    const sql = `INSERT OR ${resolution} INTO t (v) VALUES (${n}), (${n})`
    perform(store, (db) => {
      expect(() => db.prepare(sql).run()).toThrow('UNIQUE')
    })
    return digestOf(store)
  }

  expect(isSame(digestWith(1), digestWith(2))).toBe(areEqual)
})

const virtualTables = `${virtual('rtree (id, a, b, +v)')}; CREATE VIRTUAL TABLE f USING fts5 (v)`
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
  const steady = migrated(virtualTables)
  for (const sql of fill('ASC')) run(steady, sql)

  // The other member inserts in reverse, loses a transaction and rolls back a command after each statement, and
  // restarts once.
  const directory = folder()
  let store = migrated(virtualTables, directory)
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
  const use = (replacement: typeof crc32): void => {
    zlib.crc32 = replacement
    syncBuiltinESMExports()
  }
  onTestFinished(() => use(crc32))

  // The `crc32` of Node.js 24 returns 0 for an empty blob.
  const digestWith = (id: number, isNode24: boolean) => {
    use((data, sum) => (isNode24 && typeof data !== 'string' && data.byteLength === 0 ? 0 : crc32(data, sum)))
    const store = open()
    run(store, `INSERT INTO t (id, v) VALUES (${id}, x'')`)
    return digestOf(store)
  }

  // The main checksums differ between the versions of Node.js, but the digests as a whole still match.
  expect(digestWith(1, true).sum).not.toBe(digestWith(1, false).sum)
  expect(isSame(digestWith(1, true), digestWith(1, false))).toBe(true)
  expect(isSame(digestWith(1, true), digestWith(2, true))).toBe(false)
})

test('after an earlier release has written the database, the running checksum is compared from its reset on', () => {
  const directory = folder()
  const steady = migrated(virtualTables)
  const before = migrated(virtualTables, directory)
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
  // An SQLite session records the changes from which the running checksum is computed.
  const sessions = vi.spyOn(DatabaseSync.prototype, 'createSession')
  onTestFinished(() => sessions.mockRestore())
  const store = migrated(virtualTables, folder())
  vi.spyOn(sessions.mock.results.at(-1)?.value, 'changeset').mockImplementation(() => {
    throw new Error('out of memory')
  })

  save(store, 1)
  expect(keeperOf(store).lacksRunningSum).toBe(true)

  keeperOf(store).resetRunningSum()
  const [, runningSum] = keeperOf(store).extraSums()
  expect(runningSum).toBe(0)
})
