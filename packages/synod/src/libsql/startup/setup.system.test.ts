import { setTimeout as sleep } from 'node:timers/promises'
import { inspect } from 'node:util'
import { sql } from 'drizzle-orm'
import { drizzle } from 'drizzle-orm/libsql/web'
import { expect, test, vi } from 'vitest'
import { clusterOf, column, open, patiently, runScript } from '../../../test/fixtures/libsql/members.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import type { Client } from '../create-client.ts'

// Goal: `setup` runs on one member at a time, before that member's other calls. Method: real members, and a migrator
// that has no lock of its own.

/** Fails with "table t already exists" if two members run it at the same time. */
async function migrate(client: Pick<Client, 'execute' | 'batch'>): Promise<void> {
  const [version] = await column(client, 'PRAGMA user_version')
  if (version === 1) return

  await sleep(100)
  await client.batch(['CREATE TABLE t (v)', "INSERT INTO t VALUES ('migrated')", 'PRAGMA user_version = 1'])
}

test('three members that start together migrate once, even with local reads', async () => {
  const configs = Object.values(await clusterOf('a', 'b', 'c'))

  const clients = configs.map((config) => open({ ...config, reads: 'local', setup: migrate }))
  const seen = await Promise.all(clients.map(async (client) => column(client, 'SELECT v FROM t')))

  expect(seen).toEqual([['migrated'], ['migrated'], ['migrated']])
})

test('if a member is killed in its setup, its open transaction is lost and another member migrates', async () => {
  const { a, b, c } = await clusterOf('a', 'b', 'c')
  const third = open(c)
  const withoutSetup = open(b)
  const killed = runScript(
    a,
    `createClient({ ...config, async setup(client) {
       const transaction = await client.transaction()
       await transaction.execute('CREATE TABLE t (half_done)')
       console.log('in setup')
       await new Promise(() => {})
     } })`,
  )
  await killed.said(/in setup/)

  await withoutSetup.close()
  const read = column(open({ ...b, setup: migrate }), 'SELECT v FROM t')
  await killed.kill()

  expect(await read).toEqual(['migrated'])
  expect(await column(third, 'SELECT v FROM t')).toEqual(['migrated'])
})

test('`setup` may use the outer client, and may close its own', async () => {
  const client: Client = open({
    data: folder(),
    setupTimeLimit: 10_000,
    async setup(own) {
      await own.close()
      await migrate(client)
    },
  })

  // This call waits for the setup, and the client's later calls wait behind it.
  const begun = client.execute('BEGIN')

  expect(await column(client, 'SELECT v FROM t')).toEqual(['migrated'])
  await begun
})

test('calls time out without a quorum, and succeed once it is there', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const client = open({ ...a, join: false, timeout: 300, setup: () => {} })

  const outcome = client.execute('SELECT 1').catch((error: unknown) => error)
  await expect
    .poll(async () => Promise.race([outcome, Promise.resolve('waiting')]), patiently)
    .toMatchObject({ code: 'SQLITE_BUSY' })
  expect(await outcome).toMatchObject({ message: expect.stringContaining('waits for a quorum') })

  open(b)
  await expect.poll(async () => column(client, 'SELECT 1'), patiently).toEqual([1])
})

test('calls outwait `timeout` while a setup runs, and the member is not ready meanwhile', async () => {
  const begun = Promise.withResolvers<void>()
  const mayEnd = Promise.withResolvers<void>()
  const setup = async (): Promise<void> => {
    begun.resolve()
    await mayEnd.promise
  }
  const client = open({ data: folder(), timeout: 300, setup })
  const member = await client.member
  await begun.promise

  const read = column(client, 'SELECT 1')
  await sleep(700)
  expect(member.ready).toBe(false)
  mayEnd.resolve()

  expect(await read).toEqual([1])
  expect(member.ready).toBe(true)
})

test.each([
  { why: 'throws', setup: () => Promise.reject(new Error('bad migration')), setupTimeLimit: 10_000, cause: /bad migr/ },
  { why: 'never ends', setup: () => new Promise(() => {}), setupTimeLimit: 100, cause: /longer than/ },
])(
  'if `setup` $why, the member closes and every call fails with the cause',
  async ({ setup, setupTimeLimit, cause }) => {
    const client = open({ data: folder(), setup, setupTimeLimit })
    const failure = { code: 'SYNOD_SETUP_FAILED', cause: { message: expect.stringMatching(cause) } }

    await expect(client.execute('SELECT 1')).rejects.toMatchObject(failure)

    expect(await (await client.member).closed).toBeUndefined()
    await expect(client.execute('CREATE TABLE t (v)')).rejects.toMatchObject(failure)
  },
)

test("a failed setup's literals and parameters reach its caller, but not the log", async () => {
  const write = vi.fn<(message: string) => void>()
  const log = { debug: write, info: write, warn: write, error: write }
  const statement = sql`SELECT ${'ann@example.com'}, json_extract('{}', 'bob@example.com')`
  const client = open({ data: folder(), log, setup: async (own) => drizzle({ client: own }).all(statement) })

  await expect(client.execute('SELECT 1')).rejects.toThrow(/bob@example.com.*ann@example.com/s)

  const logged = inspect(write.mock.calls, { depth: null })
  expect(logged).toContain('setup failed: bad JSON path: ?')
  expect(logged).not.toContain('@example.com')
})

test('closing does not wait for a setup that is running', async () => {
  const begun = Promise.withResolvers<void>()
  const setup = async (): Promise<void> => new Promise(() => begun.resolve())
  const client = open({ data: folder(), setup })
  await begun.promise

  await client.close()

  expect(await (await client.member).closed).toBeUndefined()
})
