import { expect, test } from 'vitest'
import { followedBy, open, perform } from '../../../../test/fixtures/sqlite-store.ts'
import { run, values } from '../../../../test/fixtures/sqlite-store.ts'
import type { Database } from '../../index.ts'

// Goal: commands and migrations that could make members differ, or break a command's atomicity, are refused.
//
// `open(directory?, machine?)` opens one member's database, with the table `t (id, v, at)`, whose column `v` is listed
// by `values`. `followedBy(sql)` is a machine with `sql` as its second migration. `run` applies SQL as a command, and
// `perform` a function.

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

test.each([
  {
    what: 'an async apply',
    command: async (db: Database): Promise<unknown> => db.prepare('INSERT INTO t (v) VALUES (1)').run(),
    reason: 'must not be async',
  },
  {
    // The result is a statement, and the error names the first of its methods.
    what: 'a result that is not a value',
    command: (db: Database): unknown => {
      db.prepare('INSERT INTO t (v) VALUES (1)').run()
      return db.prepare('SELECT 1')
    },
    reason: 'result.get',
  },
  {
    what: 'a violated foreign key',
    command: (db: Database): unknown => {
      db.prepare('INSERT INTO t (v) VALUES (1)').run()
      return db.prepare('INSERT INTO child VALUES (99) RETURNING *').get()
    },
    reason: 'FOREIGN KEY',
  },
])('$what rejects the command, and undoes its insert', ({ command, reason }) => {
  const store = open(undefined, followedBy('CREATE TABLE child (parent REFERENCES t)'))
  // Bring the new store to version 2, which has the table `child`.
  store.reset(2)

  expect(() => perform(store, command)).toThrow(reason)

  expect(values(store)).toEqual([])
})
