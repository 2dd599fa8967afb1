import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { context, folder, followedBy, open, perform, run, save } from '../../test/fixtures/sqlite-store.ts'
import { sumOf, tentatively, values } from '../../test/fixtures/sqlite-store.ts'
import { StorageFailure } from '../machine/index.ts'
import { Connection } from './connection.ts'

// Goal: an error that SQL can cause fails one statement, and the commands that share its transaction are kept.
//
// `open` starts a storage with the table `t`, whose unique column `v` is listed by `values`. `followedBy(sql)` is a
// machine with a second migration, which `reset(2)` or `migrate(2, …)` runs. `run` applies SQL as a command, and `perform`
// a function. `tentatively` keeps a change unless it throws. `save(store, index)` commits the shared transaction.

const largest = 2n ** 63n - 1n
const counter = 'CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, v UNIQUE); INSERT INTO a (v) VALUES (0)'
const brokenIndex = `CREATE VIRTUAL TABLE f USING fts5 (v, content = ''); INSERT INTO f (rowid, v) VALUES (1, 'a');
  INSERT INTO f (f, rowid, v) VALUES ('delete', 7, 'z')`
/** On `brokenIndex`, SQLite answers this query with an error of corruption, and rolls back the whole transaction. */
const ranked = `SELECT * FROM f ('a') ORDER BY rank`
/** SQLite ignores the byte order mark, and ends the transaction. */
const rollingBack = 'INSERT OR \ufeffROLLBACK INTO t (v) VALUES (1)'

// Each case has the failing SQL, the migration that prepares it, and a part of the error.
test.each([
  ['INSERT INTO a (v) VALUES (1)', `${counter}; UPDATE sqlite_sequence SET seq = ${largest}`, 'AUTOINCREMENT'],
  [`INSERT OR IGNORE INTO a VALUES (${largest}, 0), (NULL, 1)`, counter, 'AUTOINCREMENT'],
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
  const migration = `${counter}; UPDATE sqlite_sequence SET seq = ${largest}; INSERT OR IGNORE INTO a (v) SELECT v FROM t`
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

  // These unsaved commands are hard to repeat. One reuses a buffer, and keeps the rows of a statement that fails.
  perform(store, (db) => {
    const named = { v: new Uint8Array(1) }
    for (const byte of [1, 2]) {
      named.v.fill(byte)
      db.prepare('INSERT INTO t (v) VALUES (:v)').run(named)
    }
    expect(() => db.prepare('INSERT OR FAIL INTO t (v) VALUES (2), (1)').run()).toThrow('UNIQUE')
  })

  // One is rejected, and one draws random numbers.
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
  db.exec(counter)
  const connection = new Connection(db, { mayLackSpace: () => true })
  const sqliteFull = 13
  const runOutOfSpace = (): never => {
    throw Object.assign(new Error('database or disk is full'), { errcode: sqliteFull })
  }
  connection.begin()

  expect(() => connection.query('read', context, 'SELECT 1', runOutOfSpace)).toThrow(/^database or disk is full/)
  expect(() => connection.check()).not.toThrow()

  expect(() => connection.write(context, 'SELECT 1', runOutOfSpace, 0)).toThrow(StorageFailure)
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
