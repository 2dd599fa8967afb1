import { expect, test } from 'vitest'
import { open, perform } from '../../../../test/fixtures/sqlite-store.ts'
import { run, values } from '../../../../test/fixtures/sqlite-store.ts'
import type { Database, ReadonlyDatabase, SqlParameters } from '../../index.ts'

// Goal: statements check their parameters and results, and a read can only read. `open()` opens one member's database,
// with the tables `t (id, v, at)` and `loose (v)`. `run` applies SQL as a command, and `perform` a function. `values`
// lists `t.v`, as a read.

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

test('a rowid beyond 2^53 is returned as a bigint', () => {
  const insert = (db: Database): unknown => db.prepare('INSERT INTO t (id) VALUES (?)').run(2n ** 60n)

  expect(perform(open(), insert)).toEqual({ changes: 1, lastInsertRowid: 2n ** 60n })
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
