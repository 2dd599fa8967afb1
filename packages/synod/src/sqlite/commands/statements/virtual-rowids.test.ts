import { expect, test } from 'vitest'
import {
  context,
  followedBy,
  open,
  perform,
  rulesOf,
  run,
  tentatively,
} from '../../../../test/fixtures/sqlite-store.ts'
import type { Store } from '../../../../test/fixtures/sqlite-store.ts'

// Goal: no command leaves the largest rowid in a virtual table, after which SQLite would pick rowids at random.
// Method: the storage is in memory, with the ordinary tables `t` and `loose`. `followedBy(sql)` adds a second migration,
// which `reset(2)` or `migrate(2, …)` runs. `run` applies SQL as a command, and `perform` a function.
// `tentatively` commits a change, or rolls it back if it throws.

const largest = 2n ** 63n - 1n
const refusal = 'the largest 64-bit integer is not allowed as a rowid'
const fullTextTable = 'CREATE VIRTUAL TABLE f USING fts5 (v)'

/** Returns a storage that has run the migration. The limit on rowids is in force from cluster level 2 on. */
function storeWith(migration: string, level = 2): Store {
  const store = open(undefined, followedBy(migration), { rules: rulesOf(level) })
  store.reset(2)
  return store
}

// `columns` begins with the rowid, and `fields` has values for the other columns.
test.each([
  { module: 'fts3 (v)', columns: 'docid, v', fields: `'a'` },
  { module: 'fts4 (v)', columns: 'docid, v', fields: `'a'` },
  { module: 'fts5 (v)', columns: 'rowid, v', fields: `'a'` },
  { module: 'fts5 (v, columnsize = 0)', columns: 'rowid, v', fields: `'a'` },
  { module: `fts5 (v, content = '')`, columns: 'rowid, v', fields: `'a'` },
  { module: `fts5 (v, content = 't')`, columns: 'rowid, v', fields: `'a'` },
  { module: 'rtree (id, low, high)', columns: 'id, low, high', fields: '1, 2' },
  { module: 'rtree_i32 (id, low, high)', columns: 'id, low, high', fields: '1, 2' },
  { module: 'geopoly (v)', columns: 'rowid, _shape', fields: `'[[0,0],[1,0],[1,1],[0,0]]'` },
])('$module rejects the largest rowid, and keeps counting', ({ module, columns, fields }) => {
  const store = storeWith(`CREATE VIRTUAL TABLE "My Index" USING ${module}`)
  const insert = (rowid: unknown): unknown =>
    perform(store, (db) => db.prepare(`INSERT INTO "my index" (${columns}) VALUES (${String(rowid)}, ${fields})`).run())
  insert(7)

  expect(() => insert(largest)).toThrow(refusal)

  expect(insert(null)).toEqual({ changes: 1, lastInsertRowid: 8 })
})

test.each([
  `UPDATE f SET rowid = ${largest}`,
  `INSERT INTO f (rowid, v) VALUES (${largest}, 'b'), (NULL, 'c')`,
  // The second row conflicts with the existing one. With OR FAIL, SQLite would keep the first row nevertheless.
  `INSERT OR FAIL INTO f (rowid, v) VALUES (${largest}, 'b'), (1, 'c')`,
])('a command is rejected even if it catches the error of %s', (sql) => {
  const store = storeWith(`${fullTextTable}; INSERT INTO f VALUES ('a')`)

  // The inner `expect` catches the statement's error, so the command itself returns normally.
  const commandThatCatches = (): unknown => perform(store, (db) => expect(() => db.prepare(sql).run()).toThrow(refusal))

  expect(commandThatCatches).toThrow(new Error(refusal))
  expect(run(store, 'SELECT rowid, v FROM f')).toEqual([{ rowid: 1, v: 'a' }])
})

test('a statement that has run before is checked once a migration adds a trigger', () => {
  const trigger = 'CREATE TRIGGER copy AFTER INSERT ON loose BEGIN INSERT INTO f (rowid, v) VALUES (new.v, 1); END'
  const store = open(undefined, followedBy(`${fullTextTable}; ${trigger}`))
  const insert = `INSERT INTO loose VALUES (${largest})`
  run(store, insert)

  tentatively(store, () => store.migrate(2, context))

  expect(() => run(store, insert)).toThrow(refusal)
})

test('a migration that inserts the largest rowid fails', () => {
  const store = open(undefined, followedBy(`${fullTextTable}; INSERT INTO f (rowid, v) SELECT v, 'a' FROM loose`))
  run(store, `INSERT INTO loose VALUES (${largest})`)

  expect(() => tentatively(store, () => store.migrate(2, context))).toThrow(`migration 2 failed: ${refusal}`)
})

test('a table that already has the largest rowid accepts rows again once that one is deleted', () => {
  const store = storeWith(`${fullTextTable}; INSERT INTO f (rowid, v) VALUES (${largest}, 'a')`)
  expect(() => run(store, `INSERT INTO f VALUES ('b')`)).toThrow(refusal)
  // Other tables can still be written.
  run(store, 'INSERT INTO t (v) VALUES (1)')

  run(store, `DELETE FROM f WHERE rowid = ${largest}`)
  run(store, `INSERT INTO f VALUES ('b')`)

  expect(run(store, 'SELECT rowid FROM f')).toEqual([{ rowid: 1 }])
})

test.each([0, 1])('level %i accepts the largest rowid, as earlier releases do', (level) => {
  const store = storeWith(fullTextTable, level)

  run(store, `INSERT INTO f (rowid, v) VALUES (${largest}, 'a')`)

  expect(run(store, 'SELECT v FROM f')).toEqual([{ v: 'a' }])
})
