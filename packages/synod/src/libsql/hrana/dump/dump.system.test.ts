import { spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { get, type IncomingMessage } from 'node:http'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { canUse } from '../../../../../../scripts/programs.ts'
import { patiently } from '../../../../test/fixtures/libsql/members.ts'
import {
  metricOf,
  RawStream,
  readOnlyToken,
  remote,
  send,
  servedAlone,
  servedWithLimits,
  token,
} from '../../../../test/fixtures/libsql/url.ts'
import { folder } from '../../../../test/fixtures/sqlite-store.ts'

// Goal: a dump restores exactly one state, or nothing. Method: load dumps, and compare with a file that has run the same SQL.

const memoryInUse = 'synod_http_memory_used_bytes{access="write"}'

function numbers(count: number): string {
  return `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT ${count})`
}

/** Fills `t` with more than the buffers of a connection can take. */
const manyRows = `${numbers(30_000)} INSERT INTO t SELECT printf('%.1000c', 'a') FROM numbers`

const awkwardDatabase = `
  PRAGMA user_version = 7;
  CREATE TABLE "odd ""name" (v);
  INSERT INTO "odd ""name" VALUES (NULL), (''), (X''), (X'00ff'), ('it''s'), ('a' || char(13, 10) || 'b'),
    (char(10) || 'COMMIT;' || char(10) || '.quit'), (char(65279, 128512, 27)), (9223372036854775807),
    (-9223372036854775808), (1.0), (0.1), (1e21), (1e18), (5e-324), (9e999), (-9e999), ('12');
  CREATE TABLE nul (v); INSERT INTO nul VALUES ('a' || char(0) || 'b');
  CREATE TABLE bytes (v); INSERT INTO bytes VALUES (CAST(X'61ff62' AS TEXT)), (char(65533)), (X'61');
  CREATE TABLE long (v);
  ${numbers(150)} INSERT INTO long SELECT n FROM numbers;
  INSERT INTO long VALUES ('a' || replace(hex(zeroblob(400000)), '0', char(128512))), (zeroblob(2000000)), (1);

  CREATE TABLE child (parent REFERENCES parent ON DELETE CASCADE, twice AS (parent * 2), once AS (parent) STORED);
  CREATE TABLE parent (id INTEGER PRIMARY KEY AUTOINCREMENT, rowid TEXT UNIQUE);
  INSERT INTO parent VALUES (-5, 'a'), (2, 'b'), (90, 'c'); DELETE FROM parent WHERE id = 90;
  INSERT INTO child (rowid, parent) VALUES (40, 2);
  CREATE TABLE shadowed (rowid TEXT PRIMARY KEY); INSERT INTO shadowed (oid, rowid) VALUES (8, 'x');

  CREATE TABLE keyed (a TEXT, b, c, v, PRIMARY KEY (a COLLATE NOCASE, b DESC, c)) WITHOUT ROWID;
  ${numbers(3000)} INSERT INTO keyed
    SELECT substr('aBAb', n % 4 + 1, 1), iif(n % 3, n % 7, CAST(X'ff' AS TEXT) || n % 2), n / 3.0, n FROM numbers;

  CREATE TABLE long_keys (k PRIMARY KEY) WITHOUT ROWID;
  ${numbers(6)} INSERT INTO long_keys SELECT iif(n % 2, n || hex(zeroblob(200000)), zeroblob(400000 + n)) FROM numbers;

  CREATE VIRTUAL TABLE words USING fts5 (body, content = ''); INSERT INTO words (rowid, body) VALUES (3, 'some words');
  CREATE VIRTUAL TABLE boxes USING rtree (id, low, high); INSERT INTO boxes VALUES (1, 2, 3);
  CREATE INDEX by_parent ON child (parent) WHERE parent > 0;
  CREATE VIEW children AS SELECT * FROM child -- a comment
  ;
  CREATE TRIGGER adopt INSTEAD OF INSERT ON children BEGIN SELECT 1; END;
  CREATE TRIGGER note AFTER INSERT ON parent BEGIN INSERT INTO nul VALUES ('fired'); END;
  ANALYZE child;`

/** Returns every value in a form that shows its type and its exact bytes. */
function contentsOf(file: string): Record<string, unknown> {
  using db = new DatabaseSync(file)
  const all = (sql: string): unknown[][] => db.prepare(sql).all().map(Object.values)
  const namesIn = (sql: string): string[] => all(sql).map(([name]) => String(name))

  // Not every build of SQLite has that table.
  const objects = "sqlite_master WHERE name <> 'sqlite_stat4'"
  const definition = "rtrim(replace(sql, '-- a comment', ''), char(32, 10))"
  const contents: Record<string, unknown> = {
    schema: all(`SELECT name, type, ${definition} FROM ${objects} ORDER BY name`),
    version: all('PRAGMA user_version'),
    rowids: all('SELECT rowid FROM child UNION ALL SELECT oid FROM shadowed'),
    found: all("SELECT rowid FROM words('some') UNION ALL SELECT id FROM boxes WHERE low < 5"),
  }

  for (const table of namesIn(`SELECT name FROM ${objects} AND type = 'table'`)) {
    const columns = namesIn(`SELECT name FROM pragma_table_info('${table}')`)
    const exact = columns.map((name) => `typeof(${name}), iif(typeof(${name}) = 'real', ${name}, hex(${name}))`)
    contents[table] = JSON.stringify(all(`SELECT ${exact.join(', ')} FROM [${table}]`))
  }
  return contents
}

function loadWithShell(sql: string): { file: string; status: number | null; stderr: string } {
  const file = join(folder(), 'loaded.db')
  const { status, stderr } = spawnSync('sqlite3', [file], { input: sql, encoding: 'utf8' })
  return { file, status, stderr }
}

/** Returns a response of which nothing is read yet. */
async function beginDump(url: string): Promise<IncomingMessage> {
  const request = get(`${url}/dump`, { agent: false }).on('error', () => 'The response reports it too.')
  onTestFinished(() => void request.destroy())

  const [response] = await once(request, 'response')
  return response
}

/** Returns what arrives of a response that breaks off. */
async function brokenBody(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = []
  response.on('data', (chunk) => chunks.push(chunk))

  await expect(once(response, 'end')).rejects.toThrow('aborted')
  return Buffer.concat(chunks).toString()
}

test.runIf(canUse('sqlite3'))("SQLite's shell restores every object and value", async () => {
  const { url, embedded } = await servedAlone()
  await embedded.executeMultiple(awkwardDatabase)
  const original = join(folder(), 'original.db')
  using db = new DatabaseSync(original)
  db.exec(`CREATE TABLE t (v); ${awkwardDatabase}`)

  const { file, ...outcome } = loadWithShell(await text(await beginDump(url)))

  expect(outcome).toEqual({ status: 0, stderr: '' })
  expect(contentsOf(file)).toEqual(contentsOf(original))
})

test('a dump needs a token, and one that only reads is enough', async () => {
  const { url } = await servedAlone({ token, readOnlyToken })
  const dumpWith = async (bearer?: string) =>
    send(`${url}/dump`, '', { ...new RawStream(url, bearer).options, method: 'GET' })

  expect(await dumpWith()).toMatchObject({ status: 401 })
  expect(await dumpWith(readOnlyToken)).toEqual({
    status: 200,
    body: 'PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\nCREATE TABLE t (v);\nCOMMIT;\n',
  })
})

test('a dump has one state, lets others write, and stays within its share', async () => {
  const { url, embedded } = await servedAlone({}, { transactionTimeLimit: 600_000 })
  await embedded.executeMultiple(`${manyRows}; CREATE TABLE last (v); INSERT INTO last VALUES ('before')`)

  const response = await beginDump(url)
  await embedded.executeMultiple("DELETE FROM t WHERE rowid > 10; UPDATE last SET v = 'after'")
  await expect.poll(async () => metricOf(url, memoryInUse), patiently).toBe(2 ** 22)

  using db = new DatabaseSync(':memory:')
  db.exec(await text(response))
  expect(db.prepare('SELECT count(*) AS count, last.v FROM t, last').get()).toEqual({ count: 30_000, v: 'before' })
  expect(await metricOf(url, memoryInUse)).toBe(0)
})

test.runIf(canUse('sqlite3'))('a dump that fails halfway breaks its connection, and does not load', async () => {
  const { url, embedded } = await servedAlone()
  await embedded.executeMultiple('INSERT INTO t VALUES (1); CREATE TABLE hidden (rowid, _rowid_, oid)')

  const body = await brokenBody(await beginDump(url))
  const { file, status } = loadWithShell(body)

  expect(body).toContain('ROLLBACK; -- the columns of hidden hide its rowid')
  expect(status).toBe(1)
  using db = new DatabaseSync(file)
  expect(db.prepare('SELECT name FROM sqlite_master').all()).toEqual([])
})

test('a dump that is not read gives way to one that waits for its memory', async () => {
  const url = await servedWithLimits({ budgetBytes: 2 ** 20, stallMs: 1000 })
  await remote(url).execute(manyRows)
  const stalled = await beginDump(url)

  const whole = await text(await beginDump(url))

  expect(whole.slice(-8)).toBe('COMMIT;\n')
  expect(await brokenBody(stalled)).not.toContain('COMMIT')
})

test('a dump ends when its client goes, or reads nothing for too long', async () => {
  const url = await servedWithLimits({ idleMs: 500 })
  await remote(url).execute(manyRows)
  const leaving = await beginDump(url)
  const idle = await beginDump(url)

  leaving.destroy()

  await expect.poll(async () => metricOf(url, memoryInUse), patiently).toBe(0)
  expect(await brokenBody(idle)).not.toContain('COMMIT')
})
