import { cpSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { float, makeStale, newText, oldText } from '../../../test/fixtures/libsql/stale-indexes.ts'
import { tableWithIndex } from '../../../test/fixtures/libsql/stale-indexes.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { officialBuild } from '../pages/engine/build.ts'
import { exportDatabase } from './export.ts'
import { backupFromInteractiveDatabase } from './import-database.ts'

// Goal: the engine imports exactly the commits of a file that native SQLite has written, however that has left it.
// Method: the writer's files are copied while it has them open, as after a crash.

const hundredRows = `CREATE TABLE t (v);
  INSERT INTO t WITH RECURSIVE n (i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 100)
    SELECT printf('%3000d', i) FROM n`

/** The cache is too small for this transaction, so its changes reach the disk. */
const unfinishedWrite = `PRAGMA cache_size = 1; BEGIN; UPDATE t SET v = printf('%3000d', 0)`

function crashedAfter(script: string): string {
  const running = folder()
  const crashed = folder()
  using db = new DatabaseSync(join(running, 'app.db'), { defensive: false })
  db.exec(script)

  cpSync(running, crashed, { recursive: true })
  return join(crashed, 'app.db')
}

async function imported(database: string): Promise<{ readonly backup: string; readonly hash: string }> {
  const backup = join(folder(), 'backup')
  const hash = await backupFromInteractiveDatabase(database, backup, { build: officialBuild(), warn: () => undefined })
  return { backup, hash }
}

function filesBeside(database: string): string[] {
  const directory = dirname(database)
  return readdirSync(directory).map((name) => `${name} ${readFileSync(join(directory, name), 'base64')}`)
}

test.for([
  ['commits only in its WAL', `PRAGMA journal_mode = WAL; ${hundredRows}`],
  ['an unfinished write in its WAL', `PRAGMA journal_mode = WAL; ${hundredRows}; ${unfinishedWrite}`],
  ['a journal to roll back', `${hundredRows}; ${unfinishedWrite}`],
  ['small pages', `PRAGMA page_size = 512; PRAGMA auto_vacuum = FULL; ${hundredRows}`],
  ['large pages', `PRAGMA page_size = 65536; PRAGMA journal_mode = WAL; ${hundredRows}`],
] as const)('a file with %s gives the same bytes as a closed one, and stays as it is', async ([, script]) => {
  const database = crashedAfter(script)
  const before = filesBeside(database)
  const expected = await imported(crashedAfter(hundredRows))

  const { hash } = await imported(database)

  expect(hash).toBe(expected.hash)
  expect(filesBeside(database)).toEqual(before)
})

test('a stale index is rebuilt', async () => {
  const expected = await imported(crashedAfter(tableWithIndex('places').replace(oldText, newText)))

  const { hash } = await imported(crashedAfter(`${tableWithIndex('places')} ${makeStale}`))

  expect(hash).toBe(expected.hash)
})

test('a file with duplicates under a stale unique index is refused, and the index is named', async () => {
  const database = crashedAfter(`${tableWithIndex('places')} ${makeStale}; INSERT INTO places VALUES (${float})`)

  await expect(imported(database)).rejects.toThrow("UNIQUE constraint failed: index 'places_text'")
})

test('an export has the imported rows, in a file with a rollback journal', async () => {
  const { backup } = await imported(crashedAfter(`PRAGMA journal_mode = WAL; ${hundredRows}`))
  const plain = join(folder(), 'plain.db')

  await exportDatabase(backup, plain)

  using db = new DatabaseSync(plain)
  const query = 'SELECT sum(v) AS sum, * FROM t, pragma_journal_mode, pragma_auto_vacuum, pragma_page_size'
  expect(db.prepare(query).get()).toMatchObject({ sum: 5050, journal_mode: 'delete', auto_vacuum: 0, page_size: 4096 })
  expect(readdirSync(dirname(plain))).toEqual(['plain.db'])
})

test.for([
  ['CREATE VIRTUAL TABLE old USING fts4 (v)', /build-sqlite.*\n- table old: no such module: fts4/],
  [`PRAGMA encoding = 'UTF-16'; ${hundredRows}`, /not UTF-8/],
  [`PRAGMA encoding = 'UTF-16'; PRAGMA journal_mode = WAL; ${hundredRows}`, /not UTF-8/],
] as const)('a file is refused after %s', async ([script, problem]) => {
  await expect(imported(crashedAfter(script))).rejects.toThrow(problem)
})
