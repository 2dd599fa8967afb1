import { expect, onTestFinished, test, vi } from 'vitest'
import { useHeldThreads, onThread } from '../../../../test/fixtures/libsql/held-threads.ts'
import { PagePair } from '../../../../test/fixtures/libsql/page-members.ts'
import { Connection } from '../engine/connection.ts'
import { PreparedStatement } from '../engine/prepared-statement.ts'
import { cachedLengthMax, StatementCache } from './statement-cache.ts'

/** Returns a function that counts the statements that were prepared since this call, and are not closed. */
function watchStatements(): () => number {
  const prepare = vi.spyOn(Connection.prototype, 'prepare')
  const close = vi.spyOn(PreparedStatement.prototype, 'close')
  onTestFinished(() => {
    prepare.mockRestore()
    close.mockRestore()
  })

  return () => prepare.mock.results.filter(({ value }) => !close.mock.contexts.includes(value)).length
}

test('a cache of statements keeps only the latest of many long texts', () => {
  const cache = new StatementCache<number>()
  const texts = Array.from({ length: 20 }, (_, at) => String(at).padEnd(cachedLengthMax))

  for (const [at, sql] of texts.entries()) cache.add(sql, at)

  expect(texts.flatMap((sql) => cache.get(sql) ?? [])).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19])
})

test.each([
  { table: 't', keepsAll: true },
  { table: 'audited', keepsAll: false },
])('a connection keeps fewer statements if they have large triggers: $table', ({ table, keepsAll }) => {
  const { write } = new PagePair()
  const steps = 'INSERT INTO t VALUES (new.v);'.repeat(200)
  write(['CREATE TABLE audited (v)', `CREATE TRIGGER audit AFTER UPDATE ON audited BEGIN ${steps} END`])
  const countOpen = watchStatements()

  write(Array.from({ length: 50 }, (_, value) => `UPDATE ${table} SET v = ${value}`))

  expect(countOpen() >= 50).toBe(keepsAll)
})

// No garbage collector frees a statement in WebAssembly's memory.
test.each([
  { owner: 'a connection', condition: '1' },
  { owner: 'a thread', condition: onThread },
])('$owner closes the statements that leave its cache', async ({ condition }) => {
  useHeldThreads()
  const { maker } = new PagePair()
  const countOpen = watchStatements()

  for (let at = 0; at < 40; at++)
    await maker.read(`SELECT ${at} WHERE ${condition} <> '${'x'.repeat(cachedLengthMax - 100)}'`)

  expect(countOpen()).toBeLessThan(25)
})

test('a connection closes a statement that it does not cache', () => {
  const { maker } = new PagePair()
  // A new connection prepares statements of its own, and keeps them.
  maker.select('SELECT 1')
  const countOpen = watchStatements()

  maker.select('PRAGMA user_version')

  expect(countOpen()).toBe(0)
})
