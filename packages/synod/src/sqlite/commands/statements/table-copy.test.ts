import { expect, test } from 'vitest'
import { openWith } from '../../../../test/fixtures/sqlite-runs.ts'
import { openStorage, now, Pair } from '../../../../test/fixtures/sqlite/interactive.ts'

const table = 'CREATE TABLE t (id)'
const sevenIds = 'SELECT id, id, id, id, id, id, id FROM t'
const view = `CREATE VIEW wide AS ${sevenIds}`
const queries = [sevenIds, 'SELECT * FROM wide', `SELECT * FROM (${sevenIds})`]

function columnsAfter(...statements: string[]): unknown[] {
  const { state } = openWith(statements.join(';'))
  return state.prepare(`SELECT name FROM pragma_table_info('copy')`, { returnArrays: true }).all().flat()
}

test.each(queries)('synod/libsql refuses a copy with random column names: %s', (query) => {
  const pair = new Pair()
  pair.run(table, view)

  expect(() => pair.run(`CREATE TABLE copy AS ${query}`)).toThrow('more than five columns named id')
})

test('synod/libsql accepts the names that are the same on all members', () => {
  const pair = new Pair()
  pair.run(table, 'CREATE TABLE five AS SELECT id, id, id, id, id FROM t', 'CREATE TABLE hours AS SELECT 1 AS "12:30"')

  pair.run('CREATE TABLE copy AS SELECT * FROM hours', `CREATE TABLE IF NOT EXISTS copy AS ${sevenIds}`)

  expect(pair.select(`SELECT name FROM pragma_table_info('copy')`)).toEqual([['12:30']])
})

test('synod/libsql replays a copy that an earlier release has recorded', () => {
  const writes = [table, `CREATE TABLE copy AS ${sevenIds}`].map((sql) => `${JSON.stringify([sql, []])}\n`).join('')

  expect(() => openStorage().writeRecorder.replay(writes, { now, random: Math.random })).not.toThrow()
})

test.each(queries)('a migration continues the regular numbers: %s', (query) => {
  const columns = columnsAfter(table, view, `CREATE TABLE copy AS ${query}`)

  expect(columns).toEqual(['id', 'id:1', 'id:2', 'id:3', 'id:4', 'id:5', 'id:6'])
})

test("a migration keeps the user's own names", () => {
  expect(columnsAfter(table, 'CREATE TABLE copy ("12:30")', `CREATE TABLE IF NOT EXISTS copy AS ${sevenIds}`)).toEqual([
    '12:30',
  ])
})

test('a migration makes its copy even if a broken view prevents the renaming', () => {
  const columns = columnsAfter(table, 'CREATE VIEW broken AS SELECT * FROM missing', `CREATE TABLE copy AS ${sevenIds}`)

  expect(columns).toHaveLength(7)
})
