import { cpSync, rmSync } from 'node:fs'
import { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test, vi } from 'vitest'
import { clusterOf, column, open, patiently } from '../../../test/fixtures/libsql/members.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { collections, replicate, restoreFromBackup, table } from '../../api/index.ts'
import type { Config } from '../../libsql/startup/config.ts'
import type { Client } from '../../libsql/create-client.ts'
import { memberIn } from '../backup/stopped-member.ts'
import { silent } from '../options.ts'

// Goal: replicas with the same options form, grow and heal a cluster. Method: real members, ports and directories.

/** Returns the options of members that miss each other quickly. */
async function replicas<Name extends string>(...names: Name[]): Promise<Record<Name, Config>> {
  const configs = Object.entries<Config>(await clusterOf(...names))
  const quick = configs.map(([name, config]) => [name, { ...config, electionTimeout: 100 }])
  return Object.fromEntries(quick) as Record<Name, Config>
}

/** Opens a client. `log` returns the messages that it has logged so far. */
function openWithLog(config: Config) {
  const record = vi.fn<(message: string) => void>()
  const client = open({ ...config, log: { ...silent, info: record, warn: record, error: record } })
  return { client, log: (): string => record.mock.calls.join() }
}

async function untilReady(...clients: Client[]): Promise<void> {
  const members = await Promise.all(clients.map(async (client) => client.member))
  await expect.poll(() => members.every((member) => member.ready), patiently).toBe(true)
}

async function votersOf(client: Client): Promise<string[]> {
  const { members } = await client.member
  return members.flatMap(({ name, votes }) => (votes ? name : [])).toSorted()
}

async function wipe(client: Client, { data }: Config): Promise<void> {
  await client.close()
  rmSync(data, { recursive: true })
}

const createTea = "CREATE TABLE t AS SELECT 'tea' AS v"

test.each(['raft', 'multi-paxos'] as const)(
  'a wiped member of %s is replaced, and ready as a voter',
  async (engine) => {
    const configs = await replicas('a', 'b', 'c')
    const a = open({ ...configs.a, engine })
    const b = open({ ...configs.b, engine })
    const c = open({ ...configs.c, engine })
    await a.execute(createTea)
    await untilReady(a, b, c)

    await wipe(c, configs.c)
    c.reconnect()
    await untilReady(c)

    expect(await votersOf(c)).toEqual(['a', 'b', 'c'])
    await a.close()
    expect(await column(c, 'SELECT v FROM t')).toEqual(['tea'])
  },
)

test('a member without an address takes a name, and the others join it', async () => {
  const configs = await replicas('a', 'b', 'c')
  const lone = open({ data: configs.a.data })
  await lone.execute(createTea)
  await lone.close()

  const others = [open(configs.b), open(configs.c)]
  const a = open(configs.a)
  await untilReady(a, ...others)

  await expect.poll(async () => votersOf(a), patiently).toEqual(['a', 'b', 'c'])
  await a.close()
  for (const other of others) expect(await column(other, 'SELECT v FROM t')).toEqual(['tea'])
  await expect(open({ data: configs.a.data }).member).rejects.toThrow('belongs to member a of a cluster')
})

test('members with the short list admit a longer one, and a joining member does not read `url`', async () => {
  const configs = await replicas('a', 'b')
  const a = open({ ...configs.a, members: { a: String(configs.a.members?.['a']) } })
  await a.execute(createTea)

  const b = open({ ...configs.b, url: `file:${folder()}/missing.db` })

  expect(await column(b, 'SELECT v FROM t')).toEqual(['tea'])
})

test('empty members wait for a silent one, and `close` ends the wait', async () => {
  const configs = await replicas('a', 'b', 'c')
  open(configs.b)

  const { client, log } = openWithLog(configs.a)
  await expect
    .poll(log, patiently)
    .toContain('once every listed member answers that it is empty, but c has not answered')
  await client.close()

  await expect(client.member).rejects.toThrow('the client was closed')
})

test('a second process does not take the place of a running member', async () => {
  const configs = await replicas('a', 'b', 'c', 'spare')
  const { spare: spareAddress, ...members } = configs.a.members ?? {}
  const clients = [configs.a, configs.b, configs.c].map((config) => open({ ...config, members }))
  await untilReady(...clients)

  const { log } = openWithLog({ ...configs.c, members, listen: spareAddress, data: folder() })

  // A newcomer does not ask its own name, so it gets no refusal while c leads.
  const originalC = await clients[2]?.member
  const expectedReason = (): string =>
    originalC?.leads === true
      ? 'If another process runs as c, it may be the leader'
      : 'the cluster already has a member c, with another directory'
  await vi.waitFor(() => expect(log()).toContain(expectedReason()), patiently)
})

test('a removed name stays out until it is added again', async () => {
  const configs = await replicas('a', 'b', 'c')
  const clients = { a: open(configs.a), b: open(configs.b), c: open(configs.c) }
  await untilReady(...Object.values(clients))
  const member = await clients.a.member
  await wipe(clients.c, configs.c)
  await vi.waitFor(async () => member.removeMember('c'), patiently)

  const { client, log } = openWithLog(configs.c)
  await expect.poll(log, patiently).toContain('an operator has removed c')
  await member.addMember('c', String(configs.c.members?.['c']))
  await untilReady(client)

  expect(await votersOf(client)).toEqual(['a', 'b', 'c'])
})

test('members that have other data are reported, and an empty one joins neither', async () => {
  const configs = await replicas('a', 'b', 'c')
  const original = open({ data: configs.a.data })
  await original.execute(createTea)
  await original.close()
  cpSync(configs.a.data, configs.b.data, { recursive: true })

  const a = openWithLog(configs.a)
  await untilReady(a.client, open(configs.b))
  const c = openWithLog(configs.c)

  await expect.poll(a.log, patiently).toContain('b is listed in `members`, but belongs to another cluster')
  await expect.poll(c.log, patiently).toContain('a and b run on copies of one directory')
})

test('a list of one that restores the same backup twice gets two cluster IDs', async () => {
  const machine = collections({ notes: table<string, string>() }, { execution: 'all', commands: {} })
  const { node = '', members = {} } = (await replicas('a')).a
  const options = { node, members, machine, join: 'auto' } as const
  const backup = `${folder()}/backup`
  const original = await replicate({ ...options, data: folder() })
  onTestFinished(async () => original.close())
  await original.backup(backup)

  const directories = [folder(), folder()]
  for (const data of directories) await restoreFromBackup({ ...options, data }, backup)

  const restored = await Promise.all(directories.map(async (directory) => memberIn(directory)))
  expect(new Set(restored.map(({ cluster }) => cluster)).size).toBe(2)
})

test('two deployments that import the same file with the same options get two cluster IDs', async () => {
  const file = `${folder()}/notes.db`
  const database = new DatabaseSync(file)
  database.exec(createTea)
  database.close()
  const configs = Object.values(await replicas('a', 'b'))
  const deploy = async (): Promise<string> => {
    const parent = folder()
    const clients = configs.map((config) => open({ ...config, data: `${parent}/${config.node}`, url: `file:${file}` }))
    await untilReady(...clients)
    await Promise.all(clients.map(async (client) => client.close()))
    return (await memberIn(`${parent}/a`)).cluster
  }

  const first = await deploy()
  const second = await deploy()

  expect(second).not.toBe(first)
})

test('members without a quorum name the recovery, and join the recovered member', async () => {
  const configs = await replicas('a', 'b', 'c')
  const machine = collections(
    { notes: table<string, string>() },
    { execution: 'all', commands: { set: ({ notes }) => notes.set('v', 'tea') } },
  )
  const record = vi.fn<(message: string) => void>()
  const log = { ...silent, info: record, warn: record }
  const optionsOf = ({ node = '', members = {} }: Config, data = folder()) =>
    ({ node, members, data, machine, log, join: 'auto', electionTimeout: 100 }) as const
  const start = async (config: Config, data?: string) => {
    const member = await replicate(optionsOf(config, data))
    onTestFinished(async () => member.close())
    return member
  }
  const [a, b, c] = await Promise.all([start(configs.a), start(configs.b), start(configs.c)])
  await a.commands.set()
  const backup = `${folder()}/backup`
  await a.backup(backup)
  await Promise.all([b.close(), c.close()])

  const joining = Promise.all([start(configs.b), start(configs.c)])
  await expect
    .poll(() => record.mock.calls.join(), patiently)
    .toContain('only 1 of its 3 voters answered with their data')
  await a.close()
  const restored = optionsOf(configs.a)
  await restoreFromBackup({ ...restored, members: { a: String(restored.members['a']) } }, backup)
  await start(configs.a, restored.data)

  for (const member of await joining) expect(await member.read(({ notes }) => notes.get('v'))).toBe('tea')
})
