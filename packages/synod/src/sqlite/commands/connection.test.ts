import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { context, folder, followedBy, open, perform, run, save } from '../../../test/fixtures/sqlite-store.ts'
import { sumOf, tentatively, values, type Store } from '../../../test/fixtures/sqlite-store.ts'
import { StorageFailure } from '../../machine/index.ts'
import { Connection } from './connection.ts'
import type { Database } from '../database.ts'

// Goal: an error that SQL can cause fails one statement, and the commands that share its transaction are kept.
//
// A store applies many commands in one SQLite transaction. The fixture provides:
//
// - `open(folder(), machine)` opens a store in a temporary folder, at version 1. It has a table `t` with a unique
//   column `v`, which `values` lists.
// - `followedBy(sql)` is a machine whose version 2 adds that migration. `store.migrate(2, …)` upgrades to that version,
//   and `store.reset(2)` starts afresh at it.
// - `run` applies SQL as a command, and `perform` a function. `tentatively` keeps any change unless it throws.
// - `save(store, index)` commits the transaction, as of that log index. `sumOf` returns the database's checksum.
// - `context` gives a command a fixed time and a fixed random number.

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

test.each([
  {
    cause: 'an exhausted sequence',
    migration: `${sequenceTable}; UPDATE sqlite_sequence SET seq = ${largest}`,
    sql: 'INSERT INTO a (v) VALUES (1)',
    reason: 'AUTOINCREMENT',
  },
  {
    cause: 'a sequence that it exhausts itself',
    migration: sequenceTable,
    sql: `INSERT OR IGNORE INTO a VALUES (${largest}, 0), (NULL, 1)`,
    reason: 'AUTOINCREMENT',
  },
  { cause: 'a corrupt full-text index', migration: brokenIndex, sql: ranked, reason: 'rebuild the index' },
  { cause: 'a conflict under OR ROLLBACK', migration: '', sql: rollingBack, reason: 'UNIQUE' },
])('a command that fails because of $cause is the only one rejected', ({ migration, sql, reason }) => {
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

/** Inserts rows from one reused buffer, and keeps the row that a statement has inserted before it failed. */
function reuseBufferAndKeepPartialInsert(db: Database): void {
  const named = { v: new Uint8Array(1) }
  for (const byte of [1, 2]) {
    named.v.fill(byte)
    db.prepare('INSERT INTO t (v) VALUES (:v)').run(named)
  }
  expect(() => db.prepare('INSERT OR FAIL INTO t (v) VALUES (2), (1)').run()).toThrow('UNIQUE')
}

/** Inserts a random blob, from a generator that never returns a number twice. */
function insertRandomBlob(store: Store): void {
  let draws = 0
  const drawing = { ...context, random: () => ++draws / 10 }
  tentatively(store, () => store.apply((db) => db.prepare('INSERT INTO t (v) VALUES (randomblob(2))').run(), drawing))
}

test('a read that ruins the transaction fails alone, and the unsaved commands are restored exactly', () => {
  const store = open(folder(), followedBy(brokenIndex))
  store.reset(2)
  run(store, 'INSERT INTO t (v) VALUES (1)')
  save(store, 1)

  // When a transaction is lost, the store repeats its unsaved commands. These three are hard to repeat exactly. The
  // second is rejected, and must leave nothing behind.
  perform(store, reuseBufferAndKeepPartialInsert)
  expect(() => run(store, 'INSERT OR FAIL INTO t (v) VALUES (3), (1)')).toThrow('UNIQUE')
  insertRandomBlob(store)
  const valuesBefore = values(store)
  const sumBefore = sumOf(store)

  expect(() => store.state.prepare(ranked).all()).toThrow('rebuild the index')
  save(store, 2)

  expect(values(store)).toEqual(valuesBefore)
  expect(sumOf(store)).toBe(sumBefore)
})

test('a full disk fails a read alone, but is a failure of the storage in a command', () => {
  using db = new DatabaseSync(':memory:')
  // SQLite reports an exhausted sequence as a full disk too. This sequence is not exhausted, and space is short, so the
  // report must be believed.
  db.exec(sequenceTable)
  const connection = new Connection(db, { mayLackSpace: () => true })
  const sqliteFull = 13
  const runOutOfSpace = (): never => {
    throw Object.assign(new Error('database or disk is full'), { errcode: sqliteFull })
  }
  connection.begin()

  // `query` and `write` prepare the SQL, and call the given function to run it.
  expect(() => connection.query('read', context, 'SELECT 1', runOutOfSpace)).toThrow(/^database or disk is full/)
  // `check` would throw if the read had marked the storage as failed.
  expect(() => connection.check()).not.toThrow()

  const parameterBytes = 0
  expect(() => connection.write(context, 'SELECT 1', runOutOfSpace, parameterBytes)).toThrow(StorageFailure)
})
