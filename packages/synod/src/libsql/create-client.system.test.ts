import { readdirSync, writeFileSync } from 'node:fs'
import { createServer, Server } from 'node:net'
import { join } from 'node:path'
import { inspect } from 'node:util'
import type { Client as LocalClient } from '@libsql/client'
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { clusterOf, column, open, runScript } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { singleMember, start, version1 } from '../../test/fixtures/sqlite/two-versions.ts'
import { silent } from '../replicate/options.ts'
import { lockDirectory } from '../runtime/index.ts'
import { backupFromDirectory, restoreFromBackup } from './offline.ts'

// Goal: a client starts and stops as simply as one for a local file. Method: real members, mostly without peers. Vitest
// fails the run if a promise is rejected without a handler.

const createTable = 'CREATE TABLE IF NOT EXISTS t (v)'

test('calls that are made during the start run in their order, and a lone member opens no port', async () => {
  const listen = vi.spyOn(Server.prototype, 'listen')
  onTestFinished(() => listen.mockRestore())
  const client = open({ data: folder() })
  const other = open({ data: folder() })

  const writes = [createTable, 'INSERT INTO t VALUES (1)', 'UPDATE t SET v = 2'].map((sql) => client.execute(sql))
  const read = column(client, 'SELECT v FROM t')

  expectTypeOf(client).toExtend<LocalClient>()
  await Promise.all(writes)
  expect(await read).toEqual([2])
  await expect(other.execute('SELECT v FROM t')).rejects.toThrow('no such table')
  expect(listen).not.toHaveBeenCalled()
  await expect((await client.member).addMember('b', '127.0.0.1:7002')).rejects.toThrow('no peer can reach it')
})

test('a directory with pages loses the marker with which release 0.3.0 would open its database', async () => {
  const data = folder()
  const runOnce = async (): Promise<string[]> => {
    const client = open({ data })
    await client.execute(createTable)
    await client.close()
    return readdirSync(data).filter((name) => name.startsWith('kind-'))
  }

  expect(await runOnce()).toEqual(['kind-libsql-pages'])
  expect(await runOnce()).toEqual(['kind-libsql-pages'])

  // A directory has this marker until its switch to pages.
  writeFileSync(join(data, 'kind-libsql'), '')
  expect(await runOnce()).toEqual(['kind-libsql-pages'])
})

test('a lone member can restart with a secret, which printing its client does not show', async () => {
  const data = folder()
  const secret = 's'.repeat(32)
  const before = open({ data })
  await before.executeMultiple(`${createTable}; INSERT INTO t VALUES (1)`)
  await before.close()

  const client = open({ data, secret })

  expect(await column(client, 'SELECT v FROM t')).toEqual([1])
  expect(inspect([client, await client.member], { depth: 6, showHidden: true })).not.toContain(secret)
})

test('a script that never calls close exits, but not before its calls have ended', async () => {
  const data = folder()
  // The last write waits for a transaction that ends only at its time limit, when nothing else is left to do.
  const script = runScript(
    { data, transactionTimeLimit: 500 },
    `const client = createClient(config)
     await client.execute('${createTable}')
     await createClient(config).transaction()
     void client.execute('INSERT INTO t VALUES (1)').then(() => console.log('written'))`,
  )

  expect(await script.ended()).toMatchObject({ code: 0, stdout: 'written\n' })
  expect(await column(open({ data }), 'SELECT v FROM t')).toEqual([1])
})

test('a locked directory fails every call and `member`, until `reconnect` finds it free', async () => {
  const data = folder()
  const lock = await lockDirectory(data)
  const client = open({ data })

  await expect(client.execute('SELECT 1')).rejects.toMatchObject({ code: 'locked' })
  await expect(client.transaction()).rejects.toMatchObject({ code: 'locked' })
  await expect(client.member).rejects.toMatchObject({ code: 'locked' })

  lock.release()
  client.reconnect()
  expect(await column(client, 'SELECT 1')).toEqual([1])
})

test('a port that is in use is logged and fails the calls, although nobody awaits `member`', async () => {
  const { a } = await clusterOf('a')
  const server = createServer().listen(Number(a.members?.['a']?.split(':')[1]), '127.0.0.1')
  onTestFinished(async () => server[Symbol.asyncDispose]())
  const log = { ...silent, error: vi.fn<() => void>() }

  const client = open({ ...a, log })

  await expect(client.batch(['SELECT 1'])).rejects.toMatchObject({ code: 'address' })
  expect(log.error).toHaveBeenCalledWith(expect.stringContaining('the address is in use'), expect.anything())
})

test('a second client waits for one whose close is not awaited', async () => {
  const data = folder()
  const first = open({ data })
  await first.execute(createTable)

  const write = first.execute('INSERT INTO t VALUES (1)')
  void first.close()
  expect(await column(open({ data }), 'SELECT v FROM t')).toEqual([1])
  expect((await write).rowsAffected).toBe(1)
})

test('closing twice during the start fails the waiting calls, skips `setup`, and frees the directory', async () => {
  const data = folder()
  const setup = vi.fn<() => void>()
  const client = open({ data, setup })
  const waiting = client.execute(createTable).catch((error: unknown) => error)

  await Promise.all([client.close(), client.close()])

  expect(await waiting).toMatchObject({ message: expect.stringContaining('closed') })
  expect(setup).not.toHaveBeenCalled()
  const lock = await lockDirectory(data)
  lock.release()
})

test('`reconnect` starts a closed client again, and leaves the member of an open one running', async () => {
  const setup = vi.fn<() => void>()
  const client = open({ data: folder(), setup })
  await client.batch([createTable, 'INSERT INTO t VALUES (1)'])
  const transaction = await client.transaction()
  await transaction.execute('INSERT INTO t VALUES (2)')

  void client.close()
  client.reconnect()
  client.reconnect()

  expect(await column(client, 'SELECT v FROM t')).toEqual([1])
  expect(setup).toHaveBeenCalledTimes(2)
})

test('aborting the signal closes the client and its member', async () => {
  const controller = new AbortController()
  const client = open({ data: folder(), signal: controller.signal })
  const member = await client.member

  controller.abort()

  expect(client.closed).toBe(true)
  expect(await member.closed).toBeUndefined()
})

test('a backup of a lone member, taken live or from its directory, can be restored', async () => {
  const source = { data: folder() }
  const live = join(folder(), 'live')
  const offline = join(folder(), 'offline')
  const client = open(source)
  await client.batch([createTable, 'INSERT INTO t VALUES (1)'])

  await (await client.member).backup(live)
  await client.execute('INSERT INTO t VALUES (2)')
  await client.close()
  await backupFromDirectory(source, offline)

  const { a } = await clusterOf('a')
  await restoreFromBackup(a, live)
  expect(await column(open(a), 'SELECT v FROM t')).toEqual([1])

  const lone = { data: folder() }
  await restoreFromBackup(lone, offline)
  expect(await column(open(lone), 'SELECT v FROM t')).toEqual([1, 2])
})

test('the directories of `sqlite()` and of `createClient` refuse each other', async () => {
  const options = await singleMember(version1)
  const { machine: _, ...config } = options
  const member = await start(options)
  await member.propose('SELECT 1')
  await member.close()

  await expect(open(config as never).execute('SELECT 1')).rejects.toThrow('sqlite machine')

  const data = folder()
  const client = open({ ...config, data } as never)
  await client.execute(createTable)
  await client.close()
  await expect(start({ ...options, data })).rejects.toThrow('libsql machine')
})

test('the directories of a lone member and of a cluster member are told apart, and the former can get a port', async () => {
  const { a } = await clusterOf('a')
  const lone = { data: folder() }
  for (const client of [open(a), open(lone)]) {
    await client.execute(createTable)
    await client.close()
  }

  await expect(open({ data: a.data }).member).rejects.toThrow('pass `node` and `members`')
  expect(await column(open({ ...a, ...lone }), 'SELECT count(*) FROM t')).toEqual([0])
})

/** Returns a logger that adds each line, with its fields, to `lines`. */
function loggerInto(lines: string[]): typeof silent {
  const add = (message: string, fields?: object): void => void lines.push(`${message} ${inspect(fields)}`)
  return { debug: add, info: add, warn: add, error: add }
}

test('the logs call a member that began alone by the name that it has taken', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const lone = open({ data: a.data })
  await lone.execute(createTable)
  await lone.close()

  const lines: string[] = []
  const log = loggerInto(lines)
  await open({ ...a, log }).execute('SELECT 1')
  await open({ ...b, log }).execute('INSERT INTO t VALUES (1)')

  expect(lines).toContainEqual(expect.stringMatching(/^connected to a .*peer: 'a'/s))
  expect(lines.filter((line) => /\b_local\b/.test(line))).toEqual([])
})
