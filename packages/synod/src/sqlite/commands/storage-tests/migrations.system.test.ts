import { expect, test } from 'vitest'
import { apply, context, first, folder, followedBy, open } from '../../../../test/fixtures/sqlite-store.ts'
import { run, save, schema, sumOf, tentatively } from '../../../../test/fixtures/sqlite-store.ts'
import { sqlite } from '../../index.ts'

// Goal: a migration is atomic, and cannot be edited once it has run.
//
// `open(directory, machine?)` opens one member's database. The default machine, `first`, has one migration, `schema`,
// which creates the tables `t (id, v, at)` and `loose (v)`. `followedBy(sql)` is its version 2, with one more. `run`
// applies SQL as a command, `tentatively` keeps a change unless it throws, and `sumOf` is the database's checksum.

test('a migration that fails on the data changes nothing, and one that succeeds may rename and drop', () => {
  const migration = `ALTER TABLE t DROP COLUMN at; ALTER TABLE t ADD COLUMN n NOT NULL DEFAULT 0 CHECK (n >= 0);
    CREATE UNIQUE INDEX u ON loose (v); ALTER TABLE loose RENAME TO strict; ANALYZE;
    CREATE VIRTUAL TABLE words USING fts5 (text); CREATE VIRTUAL TABLE areas USING rtree (id, low, high)`
  const directory = folder()
  const store = open(directory, followedBy(migration))

  // Duplicates make the unique index fail, after the migration has already altered `t`.
  run(store, 'INSERT INTO loose VALUES (1), (1)')
  expect(() => tentatively(store, () => store.migrate(2, context))).toThrow('migration 2 failed: UNIQUE constraint')

  // After the rollback, `loose` has its old name, and a change to it still changes the checksum.
  const sum = sumOf(store)
  run(store, 'DELETE FROM loose')
  expect(sumOf(store)).not.toBe(sum)

  // Without the duplicates, the migration succeeds. `save` makes that durable, so the new tables survive a restart.
  tentatively(store, () => store.migrate(2, context))
  run(store, `INSERT INTO words VALUES ('green tea')`)
  run(store, 'INSERT INTO areas VALUES (1, 2, 3)')
  save(store, 1)
  store.close()

  const query = `SELECT text, low FROM words, areas WHERE words MATCH 'tea'`
  expect(open(directory, followedBy(migration)).state.prepare(query).all()).toEqual([{ text: 'green tea', low: 2 }])
})

test('a migration that has run may change its comments and case, but nothing else', () => {
  const directory = folder()
  const store = open(directory)
  // Create the initial state of version 1, which runs migration 1.
  store.reset(1)
  save(store, 1)
  store.close()

  open(directory, sqlite({ migrations: [`-- a comment\n${schema.toLowerCase()}`], apply })).close()
  expect(() => open(directory, sqlite({ migrations: ['CREATE TABLE u (v)'], apply }))).toThrow('migration 1 differs')
})

test('a new version must extend the migrations of `previous`', () => {
  // `previous` is the machine's earlier version. The first list changes its migration, and the second adds none.
  expect(() => sqlite({ previous: first, migrations: ['', ''], apply })).toThrow('migration 1 differs')
  expect(() => sqlite({ previous: first, migrations: [schema], apply })).toThrow('more migrations')
})
