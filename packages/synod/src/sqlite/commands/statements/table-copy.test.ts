import { expect, test } from 'vitest'
import { openWith } from '../../../../test/fixtures/sqlite-runs.ts'
import { openReader, now } from '../../../../test/fixtures/sqlite/interactive.ts'

const table = 'CREATE TABLE t (id)'
const sevenIds = 'SELECT id, id, id, id, id, id, id FROM t'
const view = `CREATE VIEW wide AS ${sevenIds}`
const queries = [sevenIds, 'SELECT * FROM wide', `SELECT * FROM (${sevenIds})`]

function columnsAfter(...statements: string[]): unknown[] {
  const { state } = openWith(statements.join(';'))
  return state.prepare(`SELECT name FROM pragma_table_info('copy')`, { returnArrays: true }).all().flat()
}

test('synod/libsql replays a copy that an earlier release has recorded', () => {
  const writes = [table, `CREATE TABLE copy AS ${sevenIds}`].map((sql) => `${JSON.stringify([sql, []])}\n`).join('')

  expect(() => openReader().writeRecorder.replay(writes, { now, random: Math.random })).not.toThrow()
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
