import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { apply, context, copy, first, folder, followedBy, open, perform } from '../../test/fixtures/sqlite-store.ts'
import { progress, run, save, schema, sumOf, tentatively, values } from '../../test/fixtures/sqlite-store.ts'
import { StorageFailure } from '../machine/index.ts'
import { sqlite, type Database, type ReadonlyDatabase, type SqlParameters } from './index.ts'

// Goal: one member's database is deterministic, atomic and can be copied. Method: the `Storage` calls that Synod makes.
//
// `open(directory?, machine?)` opens a store. The default machine, `first`, has one migration, `schema`:
//
//     CREATE TABLE t (id INTEGER PRIMARY KEY, v UNIQUE, at DEFAULT CURRENT_TIMESTAMP); CREATE TABLE loose (v)
//
// - `followedBy(sql)` is version 2 of that machine, with `sql` as its second migration.
// - `perform(store, fn)` applies a function as a command, and commits it, or rolls it back if it throws.
//   `run(store, sql)` does so for one statement, and `tentatively(store, fn)` for any other change.
// - `values(store)` lists the column `v` of `t`, and `sumOf(store)` is the checksum that members compare.
// - `save(store, index)` makes the store durable as of that log index, together with one named record, `head`.
//   `progress(index)` is what such a store reports as saved.
// - `copy(snapshot, store, index, between?)` installs a snapshot, and calls `between` after each chunk.

// In each command's context, the time is 2001-02-03 04:05:06.700, and every random number is 0.25 (as a byte, 0x40).
test.each([
  ['CURRENT_TIMESTAMP', '2001-02-03 04:05:06'],
  ['CURRENT_DATE', '2001-02-03'],
  ['CURRENT_TIME', '04:05:06'],
  [`datetime('NOW', '+1 day')`, '2001-02-04 04:05:06'],
  [`date(CAST('now' AS BLOB))`, '2001-02-03'],
  [`date('no' || 'w' || char(0) || 'x')`, '2001-02-03'],
  [`typeof(unixepoch()) || unixepoch()`, 'integer981173106'],
  [`unixepoch('subsec')`, 981173106.7],
  [`strftime('%Y')`, '2001'],
  [`timediff('now', '2001-02-03')`, '+0000-00-00 04:05:06.700'],
  [`date(86400, 'unixepoch')`, '1970-01-02'],
  ['hex(randomblob(2))', '4040'],
  ['CAST(random() AS TEXT)', `${2n ** 62n + 2n ** 30n}`],
])('%s depends only on the context', (expression, expected) => {
  expect(run(open(), `SELECT ${expression} AS result`)).toEqual([{ result: expected }])
})

test('a column default uses the time of the command', () => {
  const rows = run(open(), 'INSERT INTO t (v) VALUES (1), (2) RETURNING at')

  expect(rows).toContainEqual({ at: '2001-02-03 04:05:06' })
})

test('earlier commands leave no trace in last_insert_rowid() and changes()', () => {
  const store = open()
  run(store, 'INSERT INTO t (v) VALUES (1), (2)')

  const counters = 'SELECT last_insert_rowid() AS id, changes() AS n'
  expect(run(store, counters)).toEqual(run(open(), counters))

  const inserted = perform(store, (db) => db.prepare('INSERT INTO t (v) VALUES (?)').run(3))
  expect(inserted).toEqual({ changes: 1, lastInsertRowid: 3 })
})

test.each<[string, SqlParameters, string]>([
  ['SELECT ?, ?', [1], 'SQL parameter 2 is missing'],
  ['SELECT ?1, ?2', [], 'SQL parameter 1 is missing'],
  ['SELECT :a, $b', [{ a: 1 }], 'SQL parameter $b is missing'],
  ['SELECT @a, ?', [{ a: 1 }], 'SQL parameter 1 is missing'],
  ['SELEC 1', [], 'syntax error'],
  // The result exceeds 2^53, so the error names the option that returns it as a bigint.
  ['SELECT random()', [], 'readBigInts'],
])('the error for %s with %j says: %s', (sql, parameters, reason) => {
  expect(() => perform(open(), (db) => db.prepare(sql).get(...parameters))).toThrow(reason)
})

test('a repeated parameter is needed once, and text that resembles one is not needed', () => {
  const sql = `SELECT ?1 + ?1 + :a + :a + @b AS n$1, '? :c' AS "@d" -- ?`

  const row = perform(open(), (db) => db.prepare(sql).get({ a: 10, '@b': 100 }, 1))

  expect(row).toEqual({ n$1: 122, '@d': '? :c' })
})

test('the error for a damaged file names its directory and the remedy', () => {
  const directory = folder()
  writeFileSync(join(directory, 'state.sqlite'), 'damaged'.repeat(100))

  expect(() => open(directory)).toThrow(`state.sqlite in ${directory}`)
  expect(() => open(directory)).toThrow('repairFromPeers')
})

test('a rowid beyond 2^53 is returned as a bigint', () => {
  const insert = (db: Database): unknown => db.prepare('INSERT INTO t (id) VALUES (?)').run(2n ** 60n)

  expect(perform(open(), insert)).toEqual({ changes: 1, lastInsertRowid: 2n ** 60n })
})

test.each([
  ['PRAGMA foreign_keys = OFF', 'begins with PRAGMA'],
  [`/* */ ; attach ':memory:' AS other`, 'begins with ATTACH'],
  ['COMMIT', 'atomic already'],
  ['RELEASE change', 'atomic already'],
  ['CREATE TABLE u (v)', 'only in a migration'],
  ['INSERT OR /**/ ROLLBACK INTO t (v) VALUES (1)', 'would undo other commands'],
  ['SELECT total_changes()', 'can differ between members'],
  ['SELECT * FROM dbstat', 'can differ between members'],
  ['SELECT * FROM pragma_data_version', 'can differ between members'],
  [`SELECT datetime('now', 'localtime')`, 'time zones'],
  ['DELETE FROM temp.synod_reset', 'reserved'],
  ['SELECT synod_row(1, 2)', 'reserved'],
  ['INSERT INTO t (id) VALUES (9223372036854775807)', 'largest 64-bit integer'],
  ['INSERT INTO t (v) VALUES (1); DELETE FROM t', 'one statement'],
  ['-- nothing', 'no statement'],
])('apply may not run %s', (sql, reason) => {
  const store = open()
  // Forbidden words are allowed inside a string.
  run(store, `INSERT INTO t (v) VALUES ('insert or rollback')`)

  expect(() => run(store, sql)).toThrow(reason)
  expect(values(store)).toEqual(['insert or rollback'])
})

test.each([
  ['CREATE TEMP TABLE u (v)', 'temporary'],
  ['CREATE VIEW temp.u AS SELECT 1', 'temporary'],
  ['CREATE TABLE u (v UNIQUE ON CONFLICT ROLLBACK)', 'would undo other commands'],
  [`CREATE TRIGGER u AFTER INSERT ON t BEGIN SELECT 1; SELECT RAISE(ROLLBACK, 'no'); END`, 'would undo other commands'],
  ['CREATE TABLE u (v REFERENCES t DEFERRABLE INITIALLY DEFERRED)', 'deferred foreign keys'],
  ['CREATE INDEX u ON t (date(v))', 'non-deterministic functions'],
  ['PRAGMA journal_mode = OFF', 'begins with PRAGMA'],
  ['BEGIN; CREATE TABLE u (v); COMMIT', 'atomic already'],
  // SQLite treats a byte-order mark as white space, so it must not hide a keyword.
  ['CREATE TABLE u (v REFERENCES t DEFERRABLE INITIALLY \ufeffDEFERRED)', 'deferred foreign keys'],
  ['ALTER TABLE t RENAME TO synod_state', 'already another table'],
  ['VACUUM', 'begins with VACUUM'],
  ['CREATE TABEL u (v)', 'syntax error'],
])('the start fails with the migration %s', (sql, reason) => {
  expect(() => open(undefined, followedBy(sql))).toThrow(new RegExp(`^migration 2 failed: .*${reason}`))
})

test('a statement cannot be used after its command has returned', () => {
  const kept: { run(): void }[] = []
  perform(open(), (db) => kept.push(db.prepare('INSERT INTO t (v) VALUES (1)')))

  expect(() => kept[0]?.run()).toThrow('only until it returns')
})

test('a read works before the first command', () => {
  expect(values(open())).toEqual([])
})

/** Returns the database as reads see it, after one command. */
function openForReads(): ReadonlyDatabase {
  const store = open()
  run(store, 'SELECT 1')
  return store.state
}

test('a read can neither write nor change a setting', () => {
  const db = openForReads()

  for (const sql of ['INSERT INTO t (v) VALUES (1)', 'WITH x AS (SELECT 1) DELETE FROM t'])
    expect(() => db.prepare(sql)).toThrow('a read cannot write')
  expect(() => db.prepare('EXPLAIN PRAGMA foreign_keys = OFF')).toThrow('PRAGMA foreign_keys is not allowed')
})

test('a read can use table-valued functions', () => {
  const db = openForReads()

  expect(db.prepare(`SELECT value FROM json_each('[1]')`).all()).toEqual([{ value: 1 }])
  expect(db.prepare(`SELECT name FROM pragma_table_info('loose')`).all()).toEqual([{ name: 'v' }])
})

test('a Date is refused as a parameter', () => {
  const query = openForReads().prepare('SELECT ?')

  expect(() => query.get(new Date() as never)).toThrow('parameter 1 must be null, a number')
})

test('an async apply, a result that is not a value and a violated foreign key reject the command', () => {
  const store = open(undefined, followedBy('CREATE TABLE child (parent REFERENCES t)'))
  // Bring the new store to version 2, which has the table `child`.
  store.reset(2)

  const late = async (db: Database): Promise<unknown> => db.prepare('INSERT INTO t (v) VALUES (1)').run()
  expect(() => perform(store, late)).toThrow('must not be async')
  expect(() => perform(store, (db) => db.prepare('SELECT 1'))).toThrow('result.get')
  expect(() => perform(store, (db) => db.prepare('INSERT INTO child VALUES (1) RETURNING *').get())).toThrow(
    'FOREIGN KEY',
  )

  expect(values(store)).toEqual([])
})

test('the stored row and the checksum, which members of different releases compare, keep their format', () => {
  const directory = folder()
  const store = open(directory)
  run(store, `INSERT INTO loose VALUES (NULL), (1), (1.5), ('é' || char(0) || 'x'), (x'00ff')`)
  save(store, 7)

  using db = new DatabaseSync(join(directory, 'state.sqlite'), { readOnly: true })
  const row =
    db.prepare('SELECT format, applied, sum, migrations, key, value FROM synod_state, synod_records').get() ?? {}

  expect({ ...row }).toEqual({
    format: 1,
    applied: 7,
    sum: 3805976389,
    migrations: '461960418 ',
    key: 'head',
    value: '7',
  })
})

test('the checksum follows the data, and not the SQL or the commands that were rolled back', () => {
  const one = open()
  const other = open()

  // Both reach the same rows in different ways.
  run(one, 'INSERT INTO t (v) VALUES (1), (2)')
  expect(() => run(other, 'INSERT INTO t (v) VALUES (5), (5)')).toThrow('UNIQUE constraint failed')
  for (const sql of ['INSERT INTO t (v) VALUES (1)', 'INSERT INTO t (v) VALUES (3)', 'UPDATE t SET v = 2 WHERE v = 3'])
    run(other, sql)

  expect(sumOf(other)).toBe(sumOf(one))

  // A number differs from the same digits as text.
  run(one, 'INSERT INTO loose VALUES (1)')
  run(other, `INSERT INTO loose VALUES ('1')`)
  expect(sumOf(other)).not.toBe(sumOf(one))
})

test('a migration that fails on the data changes nothing, and one that succeeds may rename and drop', () => {
  const migration = `ALTER TABLE t DROP COLUMN at; ALTER TABLE t ADD COLUMN n NOT NULL DEFAULT 0 CHECK (n >= 0);
    CREATE UNIQUE INDEX u ON loose (v); ALTER TABLE loose RENAME TO strict; ANALYZE;
    CREATE VIRTUAL TABLE words USING fts5 (text); CREATE VIRTUAL TABLE areas USING rtree (id, low, high)`
  const directory = folder()
  const store = open(directory, followedBy(migration))

  // Duplicates make the unique index fail. The checksum must still follow later commands.
  run(store, 'INSERT INTO loose VALUES (1), (1)')
  expect(() => tentatively(store, () => store.migrate(2, context))).toThrow('migration 2 failed: UNIQUE constraint')
  const sum = sumOf(store)
  run(store, 'DELETE FROM loose')
  expect(sumOf(store)).not.toBe(sum)

  // Without them it succeeds, and the new tables survive a restart.
  tentatively(store, () => store.migrate(2, context))
  run(store, `INSERT INTO words VALUES ('green tea')`)
  run(store, 'INSERT INTO areas VALUES (1, 2, 3)')
  save(store, 1)
  store.close()

  const query = `SELECT text, low FROM words, areas WHERE words MATCH 'tea'`
  expect(open(directory, followedBy(migration)).state.prepare(query).all()).toEqual([{ text: 'green tea', low: 2 }])
})

test('after a crash, the data and the index are those of one save', () => {
  const directory = folder()
  const crashed = folder()
  const store = open(directory)
  run(store, 'INSERT INTO t (v) VALUES (1)')
  save(store, 7)
  const sum = sumOf(store)
  run(store, 'INSERT INTO t (v) VALUES (2)')

  // Copying the files of the open store gives what a crash would leave.
  cpSync(directory, crashed, { recursive: true })

  const again = open(crashed)
  expect(again.files?.saved()).toEqual(progress(7))
  expect(values(again)).toEqual([1])
  expect(sumOf(again)).toBe(sum)
})

test('a save changes only the records that it names', () => {
  const store = open(folder())

  store.files?.save(1, new Map(Object.entries({ a: '1', b: '2', c: '3' })))
  // Undefined deletes a record.
  store.files?.save(2, new Map(Object.entries({ a: '4', b: undefined })))

  expect(store.files?.saved()).toEqual({ index: 2, records: new Map(Object.entries({ a: '4', c: '3' })) })
})

test('a migration that has run may change its comments and case, but nothing else', () => {
  const directory = folder()
  const store = open(directory)
  store.reset(1)
  save(store, 1)
  store.close()

  open(directory, sqlite({ migrations: [`-- a comment\n${schema.toLowerCase()}`], apply })).close()
  expect(() => open(directory, sqlite({ migrations: ['CREATE TABLE u (v)'], apply }))).toThrow('migration 1 differs')
})

test('a new version must extend the migrations of `previous`', () => {
  expect(() => sqlite({ previous: first, migrations: ['', ''], apply })).toThrow('migration 1 differs')
  expect(() => sqlite({ previous: first, migrations: [schema], apply })).toThrow('more migrations')
})

test("another program's database is refused as incompatible", () => {
  const directory = folder()
  using db = new DatabaseSync(join(directory, 'state.sqlite'))
  db.exec('CREATE TABLE u (v)')

  expect(() => open(directory)).toThrow('not created by Synod')
  expect(() => open(directory)).toThrow(expect.objectContaining({ code: 'incompatible' }))
})

test('a file that is not a database is refused as corrupt', () => {
  const directory = folder()
  writeFileSync(join(directory, 'state.sqlite'), 'x'.repeat(5000))

  expect(() => open(directory)).toThrow(expect.objectContaining({ name: 'StorageFailure', code: 'corrupt' }))
})

test('a damaged page is a failure of the storage, even if apply catches the error', () => {
  const directory = folder()
  const store = open(directory)
  run(store, 'INSERT INTO loose VALUES (zeroblob(100000))')
  save(store, 1)

  const rootPage =
    store.state.prepare<{ rootpage: number }>(`SELECT rootpage FROM sqlite_master WHERE name = 'loose'`).get()
      ?.rootpage ?? 0
  store.close()

  const again = open(directory)
  // Overwrite the table's root page after the start has verified the file. Pages are numbered from 1.
  const path = join(directory, 'state.sqlite')
  const pageBytes = 4096
  writeFileSync(path, readFileSync(path).fill(7, (rootPage - 1) * pageBytes, rootPage * pageBytes))

  const careless = (db: Database): unknown => {
    try {
      return db.prepare('SELECT * FROM loose').all()
    } catch {
      return 'ignored'
    }
  }

  expect(() => perform(again, careless)).toThrow(StorageFailure)
})

test('a snapshot replaces another database, and takes the index of its installation', () => {
  const store = open(folder())
  const other = open(folder())
  run(store, 'INSERT INTO t (v) VALUES (1)')
  run(other, 'INSERT INTO t (v) VALUES (9)')
  // A query that was prepared before the installation must see the new data.
  const query = other.state.prepare('SELECT v FROM t')

  // Neither this index and record, nor the changes after the snapshot was taken, may reach the other store.
  store.files?.save(50, new Map([['effect:1', 'null']]))
  const source = store.snapshot()
  const sum = sumOf(store)
  run(store, 'UPDATE t SET v = 2')
  save(store, 51)

  copy(source, other, 1)

  expect(other.files?.saved()).toEqual(progress(1))
  expect(query.all()).toEqual([{ v: 1 }])
  expect(sumOf(other)).toBe(sum)
})

// SQLite appends changed pages to a write-ahead log (WAL), and a checkpoint copies them into the database file.
test('overlapping snapshots are exact while commits and checkpoints rewrite every page', async () => {
  const directory = folder()
  const store = open(directory)
  // Insert 600 rows. Their column `at` serves as the payload.
  run(
    store,
    'WITH n (i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 600) INSERT INTO t (v, at) SELECT i, 0 FROM n',
  )

  // Each round fills every row with 4,000 copies of another letter, about one page, followed by the round's number.
  let round = 0
  const rewrite = (): void => {
    round++
    run(store, `UPDATE t SET at = printf('%.4000c', char(${65 + (round % 26)})) || ${round}`)
    save(store, round)
  }

  for (let i = 0; i < 5; i++) {
    // Run 1, 5, 9 and so on rounds, so that each pair of snapshots finds the WAL and the checkpoints in another state.
    for (let more = 4 * i; more >= 0; more--) {
      rewrite()
      await new Promise((resolve) => setTimeout(resolve, 10))
    }

    // Two snapshots of successive rounds are open at once, and more rounds run while each is copied.
    const sources = [0, 1].map(() => {
      rewrite()
      return { source: store.snapshot(), takenInRound: round }
    })

    for (const { source, takenInRound } of sources) {
      const other = open(folder())
      let chunks = 0
      const rewriteEvery12Chunks = (): void => (chunks++ % 12 === 0 ? rewrite() : undefined)
      copy(source, other, 1, rewriteEvery12Chunks)

      const roundsInCopy = other.state.prepare('SELECT DISTINCT substr(at, 4001) AS at FROM t').all()
      expect(roundsInCopy).toEqual([{ at: `${takenInRound}` }])
      expect(other.state.prepare('SELECT * FROM pragma_integrity_check').get()).toEqual({ integrity_check: 'ok' })
    }
  }

  // The WAL must start over at some point, although a transaction is nearly always open. Its header counts the restarts
  // at offset 12.
  const restarts = (): number => readFileSync(join(directory, 'state.sqlite-wal')).readUInt32BE(12)
  const before = restarts()
  const restartsAfterRewrite = (): number => {
    if (store.files?.isBusy?.() !== true) rewrite()
    return restarts()
  }
  await expect.poll(restartsAfterRewrite, { timeout: 60_000, interval: 1 }).toBeGreaterThan(before)
})
