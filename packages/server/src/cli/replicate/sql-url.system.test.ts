import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { newFolder } from '../../../test/fixtures/connect/certificate-holder.ts'
import { freePorts } from '../../../test/fixtures/ports.ts'
import { runCommandInProcess, type Ended } from '../../../test/fixtures/processes.ts'
import {
  dumpOf,
  migrationToken,
  rowsOf,
  searchedArticles,
  servedBlog,
  urlToken,
} from '../../../test/fixtures/replicate/sql-cluster.ts'
import { failure } from '../../../test/fixtures/replicate/sum-cluster.ts'

// Goal: `synod replicate sql --url` keeps the rules that the command has with `--endpoints`.

const counts = 'SELECT (SELECT count(*) FROM users), (SELECT count(*) FROM posts)'
const rebuild = `CREATE TABLE new_users (id INTEGER PRIMARY KEY); INSERT INTO new_users SELECT * FROM users;
  DROP TABLE users; ALTER TABLE new_users RENAME TO users;`

function commandAt(url: string, token = urlToken): (...args: string[]) => Promise<Ended> {
  const file = join(newFolder(), 'token.txt')
  writeFileSync(file, `${token}\n`)
  return async (...args) => runCommandInProcess(['replicate', 'sql', '--url', url, '--http-token-file', file, ...args])
}

async function serveWith(listener: RequestListener): Promise<string> {
  const port = await freePorts(1)
  const server = createServer(listener)
  await once(server.listen(port, '127.0.0.1'), 'listening')

  onTestFinished(() => server.close().closeAllConnections())
  return `http://127.0.0.1:${port}`
}

test('a query has exact values and a limit, and cannot write', async () => {
  const { url } = await servedBlog()
  const sql = commandAt(url)
  const endless = 'WITH c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT n, n FROM c; -- comment'

  expect(await sql("VALUES (1.0, x'00', NULL, 9007199254740993)")).toMatchObject({
    stdout: expect.stringMatching(/\n1\.0 +x'00' +NULL +9007199254740993\n$/),
  })
  expect(await sql('--limit', '1', endless)).toMatchObject({
    stdout: 'n  n\n1  1\n',
    stderr: expect.stringContaining('raise --limit'),
  })
  expect(await sql('WITH x AS (SELECT 1) DELETE FROM users')).toMatchObject(failure(1, 'add --write'))
  expect(await commandAt(url, `${urlToken}x`)(counts)).toMatchObject(failure(1, 'the token is not valid'))
})

test('a write may be recursive', async () => {
  const { url } = await servedBlog()
  const fill = 'WITH c(n) AS (SELECT 3 UNION SELECT n + 1 FROM c WHERE n < 4) INSERT INTO users SELECT n FROM c'

  expect(await commandAt(url)('--write', fill)).toMatchObject({ code: 0, stdout: '2 rows changed\n' })
})

test('a query does not wait for the write lock, and so ends no transaction', async () => {
  const { url, client } = await servedBlog()
  const transaction = await client.transaction('write')
  await transaction.execute('INSERT INTO users VALUES (3)')

  const queried = await commandAt(url)('SELECT count(*) AS n FROM users')

  expect(queried).toMatchObject({ code: 0, stdout: 'n\n2\n' })
  await transaction.commit()
})

test('a query that would analyze a table changes nothing', async () => {
  const { url, client } = await servedBlog()
  await client.batch(['CREATE TABLE words (word UNIQUE)', "INSERT INTO words VALUES ('tea'), ('rice')"])

  // This argument makes SQLite analyze all tables that lack statistics.
  await commandAt(url)('SELECT * FROM pragma_optimize(0x10002)')

  const statistics = await client.execute("SELECT * FROM sqlite_master WHERE name = 'sqlite_stat1'")
  expect(statistics.rows).toEqual([])
})

test('a dry run and a failed write leave nothing, and a write is one transaction', async () => {
  const sql = commandAt((await servedBlog()).url)
  const deletion = 'DELETE FROM users WHERE id = 1;'

  expect(await sql('--write', '--dry-run', deletion)).toMatchObject({
    stdout: '1 row would be changed, and 2 more by foreign keys or triggers. Nothing was written\n',
  })
  expect(await sql('--write', `${deletion} INSERT INTO users VALUES (2)`)).toMatchObject(
    failure(1, 'nothing was written: UNIQUE constraint failed: users.id\nin statement 2: INSERT INTO users'),
  )
  expect(await sql('--write', `${deletion} SELECT 1`)).toMatchObject(failure(1, '--write prints no rows'))
  expect(rowsOf(await sql('--json', counts))).toEqual([[2, 3]])

  expect(await sql('--write', `BEGIN; ${deletion} COMMIT`)).toMatchObject({ code: 0, stdout: '1 row changed\n' })
  expect(rowsOf(await sql('--json', counts))).toEqual([[1, 1]])
})

test('a migration keeps the child rows, and its checks of foreign keys count', async () => {
  const sql = commandAt((await servedBlog()).url)
  const off = 'PRAGMA foreign_keys = OFF;'
  const orphans = failure(1, 'nothing was written: a row of posts would refer to a row that users lacks')

  expect(await sql('--write', rebuild)).toMatchObject(failure(1, 'DROP TABLE users would delete'))
  expect(await sql('--write', `${off} DELETE FROM users; PRAGMA foreign_key_check`)).toMatchObject(orphans)
  expect(await sql('--write', `DELETE FROM users; ${off} ${rebuild}`)).toMatchObject(orphans)

  expect(await sql('--write', `${off} ${rebuild} PRAGMA foreign_key_check(posts)`)).toMatchObject({
    stdout: '2 rows changed, with foreign keys off\n',
  })
  expect(rowsOf(await sql('--json', counts))).toEqual([[2, 3]])
})

test('with the migration token, foreign keys are off until the script switches them on', async () => {
  const sql = commandAt((await servedBlog()).url, migrationToken)
  const on = 'PRAGMA foreign_keys = ON;'
  const deletion = 'DELETE FROM users WHERE id = 1;'

  expect(await sql('--write', `${rebuild} ${on}`)).toMatchObject({ stdout: '2 rows changed, with foreign keys off\n' })
  expect(await sql('--write', `${rebuild} ${on} ${deletion}`)).toMatchObject(failure(1, 'this one expects them'))
  expect(rowsOf(await sql('--json', counts))).toEqual([[2, 3]])

  expect(await sql('--write', `${on} ${deletion}`)).toMatchObject({ stdout: '1 row changed\n' })
  expect(rowsOf(await sql('--json', counts))).toEqual([[1, 1]])
})

const lostCommit = { step_results: [], step_errors: [{ code: 'SYNOD_OUTCOME_UNKNOWN', message: 'no quorum' }] }

test.for<[string, number, RequestListener]>([
  ['a broken connection', 3, (request) => request.socket.destroy()],
  ['the status 502', 3, (_, response) => response.writeHead(502).end('<html>')],
  ["another server's page", 3, (_, response) => response.end('<html>')],
  [
    'a lost commit',
    3,
    (_, response) => response.end(JSON.stringify({ results: [{ response: { result: lostCommit } }] })),
  ],
  ['the status 429', 1, (_, response) => response.writeHead(429).end()],
  ['a redirect', 1, (_, response) => response.writeHead(307, { location: '/elsewhere' }).end()],
])('after %s, a write exits with %i, and is not repeated', async ([, code, respond]) => {
  let requests = 0
  const url = await serveWith((request, response) => {
    requests++
    respond(request, response)
  })

  const ended = await commandAt(url)('--write', 'DELETE FROM users')

  expect(ended).toMatchObject(failure(code, code === 3 ? 'may have been applied' : 'nothing was written'))
  expect(requests).toBe(1)
})

test('a write that cannot connect has certainly not been applied', async () => {
  const sql = commandAt(`http://127.0.0.1:${await freePorts(1)}`)

  expect(await sql('--write', 'DELETE FROM users')).toMatchObject(failure(1, 'nothing was written: cannot connect'))
})

test.for([
  [['127.0.0.1:8080'], 'must be a URL'],
  [['http://127.0.0.1:8080?authToken=hidden'], 'use --http-token-file'],
  [['http://127.0.0.1:8080', '--http-token', 'hidden'], 'use --http-token-file'],
  [['http://127.0.0.1:8080', '--endpoints', '127.0.0.1:7011'], 'either --url or --endpoints'],
] as const)('--url %j is refused, without showing a token', async ([[url, ...flags], message]) => {
  const ended = await commandAt(url)(...flags, 'SELECT 1')

  expect(ended).toMatchObject(failure(2, message))
  expect(ended.stderr).not.toContain('hidden')
})

test('the error for a URL in --endpoints names the flags that fit', async () => {
  const { url } = await servedBlog()

  const { stderr } = await runCommandInProcess(['replicate', 'sql', '--endpoints', url, 'SELECT 1'])

  expect(stderr).toContain('--clients-listen')
  expect(stderr).toContain('use --url with `sql`')
})

test('the error for a large dump names the command that takes it', async () => {
  const file = join(newFolder(), 'shop.sql')
  writeFileSync(file, 'SELECT 1;'.padEnd(17 * 1024 * 1024))
  const sql = commandAt(await serveWith((_, response) => response.end()))

  expect(await sql('--write', '--file', file)).toMatchObject(failure(2, '`synod replicate import`'))
})

test('the error for a large result names the way to all rows', async () => {
  const sql = commandAt((await servedBlog()).url)

  expect(await sql('SELECT zeroblob(20000000) FROM users')).toMatchObject(failure(1, "the URL's /dump"))
})

test('a dump that copies a search index needs its rowids', async () => {
  const sql = commandAt((await servedBlog()).url)

  const refused = await sql('--write', dumpOf(searchedArticles))
  const advised = await sql('--write', dumpOf(searchedArticles, true))

  expect(refused).toMatchObject(failure(1, 'nothing was written: the search index search may refer to the rowids'))
  expect(advised).toMatchObject({ code: 0 })
  expect(rowsOf(await sql('--json', "SELECT title FROM search('banana')"))).toEqual([['banana']])
})
