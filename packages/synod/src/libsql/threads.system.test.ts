import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { clusterOf, column, open, runScript } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { GatedThreads, until } from '../../test/fixtures/sqlite/gated-threads.ts'
import type { Logger } from '../core/index.ts'
import { silent } from '../replicate/options.ts'
import type { Client } from './client/client-interface.ts'
import type { Config } from './startup/config.ts'

// Goal: what a user sees of slow statements. Method: real members and threads, and a gate that holds a statement.

const all = 'SELECT v FROM t'

async function clientWithRow(config: Config = { data: folder() }): Promise<Client> {
  const client = open(config)
  await client.execute('CREATE TABLE t (v)')
  await client.execute("INSERT INTO t VALUES ('first')")
  return client
}

/** Returns the clients of a new cluster. `options` apply to all. */
async function clusterWithRow(options: Partial<Config> = {}): Promise<[Client, Client, Client]> {
  const { a, b, c } = await clusterOf('a', 'b', 'c')
  const peers = [open({ ...b, ...options }), open({ ...c, ...options })] as const
  return [await clientWithRow({ ...a, ...options }), ...peers]
}

function collectingWarnings(): { readonly log: Logger; readonly warnings: unknown[][] } {
  const warnings: unknown[][] = []
  return { log: { ...silent, warn: (...warning) => void warnings.push(warning) }, warnings }
}

test('threads start on first use, are used again, and end with their client', async () => {
  const threads = new GatedThreads()
  const gate = threads.openGate()
  const query = `SELECT ${gate.sql} FROM t`
  const write = `UPDATE t SET v = ${gate.sql}`
  const client = await clientWithRow()
  await client.execute(all)
  expect(threads.started.length).toBe(0)

  for (const sql of [query, write, query, write]) await client.execute(sql)

  expect(threads.started.length).toBe(2)
  await client.close()
  await threads.exited()
})

test('a program stays alive while a thread runs its statement, and exits once its threads are idle', async () => {
  const numbers = 'WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 300000)'

  const program = runScript(
    { data: folder() },
    `const client = createClient(config)
    await client.execute('CREATE TABLE t AS ${numbers} SELECT max(n) AS v FROM numbers')
    const { rows } = await client.execute('${numbers} SELECT count(*) + v AS total FROM numbers, t')
    console.log('total', rows[0].total)`,
  )

  expect(await program.succeeded()).toContain('total 600000')
})

test("a slow query keeps its place among its client's writes, and delays none of them", async () => {
  const gate = new GatedThreads().newGate()
  const client = await clientWithRow()

  const before = client.execute("UPDATE t SET v = 'before'")
  const report = column(client, `SELECT v || ' on ' || ${gate.sql} FROM t`)
  const after = client.execute("UPDATE t SET v = 'after'")
  await Promise.all([before, after, gate.reached()])

  expect(await column(client, all)).toEqual(['after'])
  gate.open()
  expect([await report, gate.arrivals]).toEqual([['before on thread'], 1])
})

test("a slow write runs once, with its client's settings and counters", async () => {
  const gate = new GatedThreads().openGate()
  const client = await clientWithRow()
  await client.execute('CREATE TABLE child (v CHECK (v = 0), parent REFERENCES missing (id))')
  await client.execute('PRAGMA foreign_keys = OFF')
  await client.execute('PRAGMA ignore_check_constraints = ON')
  await client.execute("INSERT INTO t (rowid, v) VALUES (7, 'second')")

  const insert = `INSERT INTO child SELECT ${gate.sql}, last_insert_rowid() FROM t WHERE v = 'second' RETURNING *`
  const { rows } = await client.execute(insert)

  expect([rows, gate.arrivals]).toEqual([[{ v: 'thread', parent: 7 }], 1])
  expect(await column(client, 'SELECT last_insert_rowid()')).toEqual([1])
})

test('a slow batch that fails is undone, and the rules for statements hold on its thread', async () => {
  const gate = new GatedThreads().openGate()
  const client = await clientWithRow()

  const batch = client.batch([`UPDATE t SET v = ${gate.sql}`, "ATTACH ':memory:' AS other"])

  await expect(batch).rejects.toMatchObject({ statementIndex: 1, message: expect.stringContaining('not supported') })
  expect([await column(client, all), gate.arrivals]).toEqual([['first'], 1])
})

test("the other members' reads go on during a slow write, and their writes follow it", async () => {
  const gate = new GatedThreads().newGate()
  const clients = await clusterWithRow()
  const [a, b, c] = clients
  const slow = a.execute(`UPDATE t SET v = v || ' on ' || ${gate.sql}`)
  await gate.reached()

  const later = b.execute("INSERT INTO t VALUES ('second')")

  expect(await column(c, all)).toEqual(['first'])
  gate.open()
  await Promise.all([slow, later])
  for (const client of clients) expect(await column(client, all)).toContain('first on thread')
})

test('a slow query is logged while it runs and when it ends, without its literals, and returns its rows', async () => {
  const gate = new GatedThreads().newGate()
  const { log, warnings } = collectingWarnings()
  const client = await clientWithRow({ data: folder(), log, slowStatementTime: 1 })
  const sql = `SELECT ${gate.sql} FROM t WHERE 'ann@example.com' <> 4711`
  const shown = expect.stringMatching(/^SELECT .* FROM t WHERE \? <> \?$/)
  const ofStatement = (): unknown[][] => warnings.filter((warning) => JSON.stringify(warning).includes('gate'))

  const report = column(client, sql)
  await until(() => ofStatement().length > 0)
  gate.open()

  expect(await report).toEqual(['thread'])
  expect(ofStatement()).toEqual([
    [expect.stringContaining('is still running'), { ms: expect.any(Number), sql: shown }],
    [expect.stringContaining('has ended'), { ms: expect.any(Number), sql: shown }],
  ])
})

test('a query past `statementTimeLimit` is stopped, even inside a function', async () => {
  const gate = new GatedThreads().newGate()
  const client = await clientWithRow({ data: folder(), statementTimeLimit: 1 })

  const report = column(client, `SELECT ${gate.sql} FROM t`)

  await expect(report).rejects.toThrow(/^SQLITE_BUSY.*statementTimeLimit/)
  expect(await column(client, all)).toEqual(['first'])
})

test('a batch past `statementTimeLimit` is rolled back, and runs no further statement', async () => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const next = threads.openGate()
  const client = await clientWithRow({ data: folder(), statementTimeLimit: 500 })

  const slow = client.batch([`UPDATE t SET v = ${gate.sql}`, `UPDATE t SET v = ${next.sql}`])

  await expect(slow).rejects.toMatchObject({ code: 'SQLITE_BUSY' })
  gate.open()
  await client.execute("INSERT INTO t VALUES ('second')")
  expect([await column(client, all), next.arrivals]).toEqual([['first', 'second'], 0])
})

test.each([
  { kind: 'query', statement: 'SELECT v, ? FROM t' },
  { kind: 'write', statement: 'UPDATE t SET v = ?' },
])("a client's $kind ends after `close`, although another client keeps the member running", async ({ statement }) => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const config = { data: folder() }
  const other = await clientWithRow(config)
  const client = open(config)
  const slow = client.execute(statement.replace('?', gate.sql)).catch((error: unknown) => error)
  await gate.reached()

  await client.close()

  await until(() => threads.started[0]?.threadId === -1)
  expect(await slow).toMatchObject({ code: 'CLIENT_CLOSED' })
  await other.execute("INSERT INTO t VALUES ('second')")
  expect(await column(other, all)).toEqual(['first', 'second'])
})

test('`close` lets a write finish that is running', async () => {
  const gate = new GatedThreads().newGate()
  const config = { data: folder() }
  const other = await clientWithRow(config)
  const client = open(config)
  const slow = client.execute(`UPDATE t SET v = ${gate.sql}`)
  await gate.reached()

  await client.close()
  await sleep(300)
  gate.open()

  await slow
  expect(await column(other, all)).toEqual(['thread'])
})

test('a cluster goes on beside a write that never ends, and so does its member', async () => {
  const gate = new GatedThreads().newGate()
  const clients = await clusterWithRow({ statementTimeLimit: 1000 })
  const [a, b] = clients
  const slow = a.execute(`UPDATE t SET v = ${gate.sql}`).catch((error: unknown) => error)
  await Promise.race([gate.reached(), slow])

  await b.execute("INSERT INTO t VALUES ('second')")
  await a.execute("INSERT INTO t VALUES ('third')")

  expect(await slow).toMatchObject({ code: 'SQLITE_BUSY' })
  for (const client of clients) expect(await column(client, all)).toEqual(['first', 'second', 'third'])
})

test.each([
  { kind: 'query', statement: 'SELECT v, ? FROM t' },
  { kind: 'write', statement: 'UPDATE t SET v = ?' },
])('a client closes beside a $kind that never ends, and its directory can be used again', async ({ statement }) => {
  const gate = new GatedThreads().newGate()
  const data = folder()
  const client = await clientWithRow({ data })
  const slow = client.execute(statement.replace('?', gate.sql)).catch((error: unknown) => error)
  await gate.reached()

  await client.close()

  expect(await slow).toMatchObject({ code: 'CLIENT_CLOSED' })
  expect(await column(open({ data }), all)).toEqual(['first'])
})

test.each([
  { kind: 'query', statement: 'SELECT v, ? FROM t' },
  { kind: 'write', statement: 'UPDATE t SET v = ?' },
])('a $kind fails if its thread dies, and the next one gets a new thread', async ({ statement }) => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const next = threads.openGate()
  const client = await clientWithRow()
  const slow = client.execute(statement.replace('?', gate.sql)).catch((error: unknown) => error)
  await gate.reached()

  await threads.started[0]?.terminate()

  expect(await slow).toMatchObject({ code: 'SQLITE_NOMEM' })
  expect(await column(client, all)).toEqual(['first'])
  await client.execute(statement.replace('?', next.sql))
  expect([next.arrivals, threads.started.length]).toEqual([1, 2])
})

test('a write that would never end is stopped at its time limit', async () => {
  const client = await clientWithRow({ data: folder(), statementTimeLimit: 500 })
  const numbers = 'WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers)'

  const endless = client.batch([`${numbers} UPDATE t SET v = (SELECT max(n) FROM numbers)`, all])

  await expect(endless).rejects.toMatchObject({ code: 'SQLITE_BUSY' })
  await client.execute("INSERT INTO t VALUES ('second')")
  expect(await column(client, all)).toEqual(['first', 'second'])
})

test("a client's temporary table is on a thread, and is lost with that", async () => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const client = await clientWithRow()
  await client.execute("CREATE TEMP TABLE t AS SELECT 'temporary' AS v")
  expect(await column(client, all)).toEqual(['temporary'])
  const slow = client.execute(`SELECT ${gate.sql} FROM t`).catch((error: unknown) => error)
  await gate.reached()

  await threads.started[0]?.terminate()

  expect(await slow).toMatchObject({ code: 'SQLITE_NOMEM' })
  await expect(client.execute(all)).rejects.toThrow('t is lost')
})

test('a query gets a thread although a module that NODE_OPTIONS preloads would fail there', async () => {
  const gate = new GatedThreads().openGate()
  const failing = join(folder(), 'failing.cjs')
  writeFileSync(failing, "throw new Error('the port is in use')")
  vi.stubEnv('NODE_OPTIONS', `--require ${failing}`)
  onTestFinished(() => void vi.unstubAllEnvs())
  const client = await clientWithRow()

  expect(await column(client, `SELECT ${gate.sql} FROM t`)).toEqual(['thread'])
})

test('`setup` runs on a thread, even inside a transaction', async () => {
  const gate = new GatedThreads().openGate()
  const setup: Config['setup'] = async (client) => {
    const transaction = await client.transaction()
    await transaction.execute(`CREATE TABLE t AS SELECT ${gate.sql} AS v`)
    await transaction.commit()
  }

  const client = open({ data: folder(), setup })

  expect(await column(client, all)).toEqual(['thread'])
})

test('a member with local reads starts on an empty directory', async () => {
  const client = open({ data: folder(), reads: 'local' })

  expect(await column(client, 'SELECT count(*) FROM sqlite_master')).toEqual([0])
  await client.batch(['CREATE TABLE t (v)', "INSERT INTO t VALUES ('first')"])
  expect(await column(client, all)).toEqual(['first'])
})
