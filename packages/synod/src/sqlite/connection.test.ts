import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { context, folder, followedBy, open, perform, run, save } from '../../test/fixtures/sqlite-store.ts'
import { sumOf, tentatively, values } from '../../test/fixtures/sqlite-store.ts'
import { StorageFailure } from '../machine/index.ts'
import { Connection } from './connection.ts'

// Goal: an error that SQL can cause fails one statement, and the commands that share its transaction are kept.
//
// A store applies many commands in one SQLite transaction, which `save(store, index)` commits. The fixture provides:
//
// - `open`, which starts a store at version 1. It has a table `t` with a unique column `v`, which `values` lists.
// - `followedBy(sql)`, a machine whose version 2 adds this migration. `store.migrate(2, …)` upgrades to that version,
//   and `store.reset(2)` starts afresh at it.
// - `run`, which applies SQL as a command, and `perform`, which applies a function.
// - `tentatively`, which keeps a change unless it throws.
// - `sumOf`, the checksum of the database.

const largest = 2n ** 63n - 1n
/** Creates a table whose IDs come from a sequence. The sequence is exhausted once it reaches `largest`. */
const sequenceTable = 'CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, v UNIQUE); INSERT INTO a (v) VALUES (0)'
/** Creates a full-text index, and corrupts it by deleting a row that it never had. */
const brokenIndex = `CREATE VIRTUAL TABLE f USING fts5 (v, content = ''); INSERT INTO f (rowid, v) VALUES (1, 'a');
  INSERT INTO f (f, rowid, v) VALUES ('delete', 7, 'z')`
/** On `brokenIndex`, SQLite answers this query with an error of corruption, and rolls back the whole transaction. */
const ranked = `SELECT * FROM f ('a') ORDER BY rank`
/** SQLite ignores the byte order mark before ROLLBACK, so a conflict in this statement ends the whole transaction. */
const rollingBack = 'INSERT OR \ufeffROLLBACK INTO t (v) VALUES (1)'

// Each case has the failing SQL, the migration that prepares it, and a part of the error.
test.each([
  ['INSERT INTO a (v) VALUES (1)', `${sequenceTable}; UPDATE sqlite_sequence SET seq = ${largest}`, 'AUTOINCREMENT'],
  [`INSERT OR IGNORE INTO a VALUES (${largest}, 0), (NULL, 1)`, sequenceTable, 'AUTOINCREMENT'],
  [ranked, brokenIndex, 'rebuild the index'],
  [rollingBack, '', 'UNIQUE'],
])('only its own command is rejected by %s', (sql, migration, reason) => {
  const store = open(folder(), followedBy(migration))
  store.reset(2)
  run(store, 'INSERT INTO t (v) VALUES (1)')

  expect(() => run(store, sql)).toThrow(reason)

  run(store, 'INSERT INTO t (v) VALUES (2)')
  save(store, 1)
  expect(values(store)).toEqual([1, 2])
})

test('a migration that exhausts a sequence fails alone', () => {
  const migration = `${sequenceTable}; UPDATE sqlite_sequence SET seq = ${largest}; INSERT OR IGNORE INTO a (v) SELECT v FROM t`
  const store = open(folder(), followedBy(migration))
  run(store, 'INSERT INTO t (v) VALUES (1)')

  expect(() => tentatively(store, () => store.migrate(2, context))).toThrow('migration 2 failed: an AUTOINCREMENT')

  save(store, 1)
  expect(values(store)).toEqual([1])
})

test('a new cluster runs ANALYZE, even if the empty database was saved before', () => {
  const store = open(folder(), followedBy('INSERT INTO t (v) VALUES (1); ANALYZE'))
  save(store, 1)

  store.reset(2)
  expect(run(store, 'SELECT tbl FROM sqlite_stat1')).toEqual([{ tbl: 't' }])
})

test('a read that ruins the transaction fails alone, and the unsaved commands are restored exactly', () => {
  const store = open(folder(), followedBy(brokenIndex))
  store.reset(2)
  run(store, 'INSERT INTO t (v) VALUES (1)')
  save(store, 1)

  // When a transaction is lost, the store repeats its unsaved commands. The next three are hard to repeat exactly. The
  // first reuses a buffer, and keeps the rows that a statement has inserted before it failed.
  perform(store, (db) => {
    const named = { v: new Uint8Array(1) }
    for (const byte of [1, 2]) {
      named.v.fill(byte)
      db.prepare('INSERT INTO t (v) VALUES (:v)').run(named)
    }
    expect(() => db.prepare('INSERT OR FAIL INTO t (v) VALUES (2), (1)').run()).toThrow('UNIQUE')
  })

  // The second is rejected, and the third draws random numbers.
  expect(() => run(store, 'INSERT OR FAIL INTO t (v) VALUES (3), (1)')).toThrow('UNIQUE')
  let draws = 0
  const drawing = { ...context, random: () => ++draws / 10 }
  tentatively(store, () => store.apply((db) => db.prepare('INSERT INTO t (v) VALUES (randomblob(2))').run(), drawing))
  const before = [values(store), sumOf(store)]

  expect(() => store.state.prepare(ranked).all()).toThrow('rebuild the index')
  save(store, 2)

  expect([values(store), sumOf(store)]).toEqual(before)
})

test('a full disk fails a read alone, but is a failure of the storage in a command', () => {
  using db = new DatabaseSync(':memory:')
  db.exec(sequenceTable)
  const connection = new Connection(db, { mayLackSpace: () => true })
  const sqliteFull = 13
  const runOutOfSpace = (): never => {
    throw Object.assign(new Error('database or disk is full'), { errcode: sqliteFull })
  }
  connection.begin()

  // `query` and `write` prepare the SQL, and call the given function to run it.
  expect(() => connection.query('read', context, 'SELECT 1', runOutOfSpace)).toThrow(/^database or disk is full/)
  expect(() => connection.check()).not.toThrow()

  const parameterBytes = 0
  expect(() => connection.write(context, 'SELECT 1', runOutOfSpace, parameterBytes)).toThrow(StorageFailure)
})

test('temporary files go to the directory of a database that is open', () => {
  using db = new DatabaseSync(':memory:')
  const setting = (): unknown => db.prepare('PRAGMA temp_store_directory').get()?.['temp_store_directory']
  const members = [folder(), folder()].map((directory) => ({ directory, store: open(directory) }))

  // The oldest database that is still open decides.
  for (const { directory, store } of members) {
    expect(setting()).toBe(directory)
    store.close()
  }
  expect(setting()).toBeUndefined()
})
