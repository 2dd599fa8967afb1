import { symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { column, open, runScript } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { lockDirectory } from '../runtime/index.ts'
import type { Client } from './client/client-interface.ts'

// Goal: a process can open its database several times, as it can a file. Method: real members without peers.

async function createTable(client: Client): Promise<void> {
  await client.execute('CREATE TABLE t (v)')
}

test('clients of one directory share a member, which stops with the last of them', async () => {
  const data = folder()
  const first = open({ data })
  const second = open({ data })
  await createTable(first)

  await first.close()
  await second.execute('INSERT INTO t VALUES (1)')
  await expect(first.execute('SELECT 1')).rejects.toMatchObject({ code: 'CLIENT_CLOSED' })

  first.reconnect()
  await second.close()
  expect(await column(first, 'SELECT v FROM t')).toEqual([1])

  await first.close()
  const lock = await lockDirectory(data)
  lock.release()
})

test('each client has its own settings, temporary tables, transaction and type of integers', async () => {
  const data = folder()
  const first = open({ data })
  const second = open({ data, intMode: 'bigint' })
  await first.executeMultiple('CREATE TABLE t (v); CREATE TEMP TABLE own (v); PRAGMA foreign_keys = OFF')

  await first.execute('BEGIN')
  await first.execute('INSERT INTO t VALUES (1)')

  expect(await column(second, 'SELECT count(*) FROM t')).toEqual([0n])
  expect(await column(second, 'PRAGMA foreign_keys')).toEqual([1n])
  await expect(second.execute('SELECT * FROM own')).rejects.toThrow('no such table')
})

test('a client with other options is refused, without showing their values, and the first goes on', async () => {
  const data = folder()
  const first = open({ data, reads: 'local', timeout: 20_000 })

  const refused = open({ data, timeout: 20_001 }).execute('SELECT 1')

  await expect(refused).rejects.toMatchObject({
    code: 'locked',
    message: expect.stringMatching(/other values for (reads, timeout|timeout, reads): pass the same options/),
  })
  expect(await column(first, 'SELECT 1')).toEqual([1])
})

test('a shared `setup` runs once, and a client without one waits for it', async () => {
  const data = folder()
  const setup = vi.fn<typeof createTable>(createTable)

  const clients = [open({ data, setup }), open({ data, setup }), open({ data })]

  expect(await Promise.all(clients.map(async (client) => column(client, 'SELECT v FROM t')))).toEqual([[], [], []])
  expect(setup).toHaveBeenCalledOnce()
})

test('a `setup` can open and use another client', async () => {
  const data = folder()

  const client = open({ data, setup: async () => createTable(open({ data })) })

  expect(await column(client, 'SELECT v FROM t')).toEqual([])
})

test("a later client's `setup` waits for an open transaction, and no other write comes between its own", async () => {
  const data = folder()
  const first = open({ data, setup: createTable })
  const transaction = await first.transaction()
  await transaction.execute("INSERT INTO t VALUES ('transaction')")

  const { promise: isInSetup, resolve: noteSetup } = Promise.withResolvers<void>()
  const { promise: hasCalled, resolve: noteCall } = Promise.withResolvers<void>()
  const second = open({
    data,
    async setup(own) {
      await own.execute("INSERT INTO t VALUES ('setup 1')")
      noteSetup()
      await hasCalled
      await own.execute("INSERT INTO t VALUES ('setup 2')")
    },
  })
  await second.member

  // The transaction's program waits for a call outside the transaction.
  expect(await column(first, 'SELECT count(*) FROM t')).toEqual([0])
  await transaction.commit()

  await isInSetup
  const otherWrite = first.execute("INSERT INTO t VALUES ('other')")
  noteCall()
  await otherWrite

  expect(await column(second, 'SELECT v FROM t')).toEqual(['transaction', 'setup 1', 'setup 2', 'other'])
})

test("a later client's failed `setup` fails only that client", async () => {
  const data = folder()
  const first = open({ data, setup: createTable })
  await first.execute('INSERT INTO t VALUES (1)')

  const second = open({ data, setup: async (own) => own.execute('CREAT TABLE u (v)') })

  await expect(second.execute('SELECT 1')).rejects.toMatchObject({ code: 'SYNOD_SETUP_FAILED' })
  expect(await column(first, 'INSERT INTO t VALUES (2) RETURNING v')).toEqual([2])
})

test('a symbolic link leads to the same member, even before the directory exists', async () => {
  const parent = folder()
  const link = join(folder(), 'link')
  symlinkSync(parent, link)
  const direct = open({ data: join(parent, 'data') })
  const linked = open({ data: join(link, 'data') })

  await createTable(direct)

  expect(await column(linked, 'SELECT v FROM t')).toEqual([])
})

test('a copy of Synod that hot reloading has loaded shares the member too', async () => {
  const data = folder()
  const first = open({ data, setup: createTable })
  await first.execute('INSERT INTO t VALUES (1)')

  vi.resetModules()
  const reloaded = await import('../api/libsql.ts')
  const second = reloaded.createClient({ data, setup: async (own) => own.execute('UPDATE t SET v = 2') })

  expect(await column(second, 'SELECT v FROM t')).toEqual([2])
  await expect(second.execute('SELECT * FROM missing')).rejects.toBeInstanceOf(reloaded.LibsqlError)
  await second.close()
})

test.runIf(process.platform === 'linux')(
  'clients that were dropped without `close` free their connections',
  async () => {
    const script = runScript(
      { data: folder() },
      `process.getBuiltinModule('node:v8').setFlagsFromString('--expose-gc')
    const collectGarbage = process.getBuiltinModule('node:vm').runInNewContext('gc')
    const openFiles = () => process.getBuiltinModule('node:fs').readdirSync('/proc/self/fd').length
    const kept = createClient(config)
    await kept.execute('CREATE TABLE t (v)')

    // Only a client with a temporary object has a connection of its own.
    for (let i = 0; i < 20; i++) await createClient(config).execute('CREATE TEMP TABLE own (v)')
    const before = openFiles()
    for (let i = 0; i < 100 && openFiles() > before - 15; i++) {
      collectGarbage()
      await kept.execute('INSERT INTO t VALUES (2)')
    }
    console.log('freed', openFiles() <= before - 15)`,
    )

    expect(await script.succeeded()).toContain('freed true')
  },
)

test('opening a database replaces no global function', async () => {
  const script = runScript(
    { data: folder() },
    `const nodeCrypto = process.getBuiltinModule('node:crypto')
    const functions = () => [Date, Date.now, Math.random, crypto.randomUUID, crypto.getRandomValues, nodeCrypto.randomBytes]
    const before = functions()
    await createClient(config).execute('CREATE TABLE t (v)')
    console.log('replaced', functions().filter((each, at) => each !== before[at]).length)`,
  )

  expect(await script.succeeded()).toContain('replaced 0')
})
