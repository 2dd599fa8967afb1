import { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { LocalDatabase, type NativeArguments } from './database.ts'
import { SqlConnection } from './sql-connection.ts'
import { cachedLengthMax, StatementCache } from './statement-cache.ts'
import { statementOf } from './statement.ts'

test('a cache of statements keeps only the latest of many long texts', () => {
  const cache = new StatementCache<number>()
  const texts = Array.from({ length: 20 }, (_, at) => String(at).padEnd(cachedLengthMax))

  for (const [at, sql] of texts.entries()) cache.add(sql, at)

  expect(texts.flatMap((sql) => cache.get(sql) ?? [])).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19])
})

test.each([
  { table: 'plain', keepsFirst: true },
  { table: 'audited', keepsFirst: false },
])('a connection keeps fewer statements if they have large triggers: $table', async ({ table, keepsFirst }) => {
  const db = new DatabaseSync(':memory:')
  onTestFinished(() => db.close())
  db.exec(`CREATE TABLE plain (v); CREATE TABLE audited (v);
    CREATE TRIGGER audit AFTER UPDATE ON audited BEGIN ${'INSERT INTO plain VALUES (new.v);'.repeat(200)} END`)
  const connection = new SqlConnection(new LocalDatabase(db))
  const update = (value: number) => connection.describe(statementOf(`UPDATE ${table} SET v = ${value}`))
  for (let value = 0; value < 50; value++) await update(value)
  const prepare = vi.spyOn(db, 'prepare')

  await update(0)

  expect(prepare).toHaveBeenCalledTimes(keepsFirst ? 0 : 1)
})

test('a prepared statement does not keep large parameters', () => {
  const db = new DatabaseSync(':memory:')
  onTestFinished(() => db.close())
  const prepare = vi.spyOn(db, 'prepare')
  const statement = new LocalDatabase(db).prepare('SELECT length(?)')

  expect(statement.all(['x'.repeat(2000)] as NativeArguments, undefined)).toEqual([[2000n]])

  expect(prepare.mock.results[0]?.value.expandedSQL).toBe('SELECT length(NULL)')
})
