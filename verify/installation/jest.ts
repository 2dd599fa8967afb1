import { freePorts } from '../../packages/server/test/fixtures/ports.ts'
import type { Project } from './project.ts'
import { withServer } from './runtimes.ts'
import { threadsWork, tryThreads } from './threads.ts'

// Goal: what docs/build/testing.md says about Jest is true. Method: run one test file of each module format, with the
// configuration from that page.

const tests = `
const { serverPort, memberPort } = require('./jest-settings.json')

/** Runs a single member, and passes it to \`use\`. */
async function withMember(name, machine, use) {
  const member = await replicate({
    node: 'a',
    data: 'jest-' + format + '-' + name,
    members: { a: '127.0.0.1:' + memberPort },
    clients: { listen: '127.0.0.1:' + (memberPort + 1) },
    machine,
  })
  try {
    await use(member)
  } finally {
    await member.close()
  }
}

test('a member accepts a parsed body and a cloned state', async () => {
  const machine = {
    initial: () => ({ hits: 0 }),
    apply: (state, { add }) => Object.assign(structuredClone(state), { hits: state.hits + add }),
  }
  await withMember('counter', machine, async (member) => {
    const body = await new Response('{"add":1}').json()
    expect(await member.propose(body)).toEqual({ hits: 1 })
  })
})

test('collections store cloned values, which a client reads', async () => {
  const machine = collections(
    { notes: table() },
    {
      commands: { put: ({ notes }, note) => void notes.set('first', note) },
      queries: { get: ({ notes }) => notes.get('first') },
    },
  )
  const note = { at: new Date(5), tags: new Set(['a']), sizes: new Map([['a', 1]]), bytes: new Uint8Array([1]) }
  await withMember('collections', machine, async () => {
    const client = connect(['127.0.0.1:' + (memberPort + 1)])
    await client.commands.put(structuredClone(note))
    expect(await client.queries.get()).toEqual(note)
    await client.close()
  })
})

test('SQLite returns rows, and reports a violated constraint', async () => {
  const machine = sqlite({
    migrations: ['CREATE TABLE names (name TEXT UNIQUE)'],
    commands: { add: (db, named) => db.prepare('INSERT INTO names VALUES (:name) RETURNING name').all(named) },
  })
  await withMember('sqlite', machine, async ({ commands }) => {
    expect(await commands.add({ name: 'x' })).toEqual([{ name: 'x' }])
    await expect(commands.add({ name: 'x' })).rejects.toMatchObject({
      message: 'UNIQUE constraint failed: names.name',
      detail: { errorCode: 'SQLITE_CONSTRAINT_UNIQUE' },
    })
  })
})

test('synod/libsql runs a transaction, and reports a violated constraint', async () => {
  const setup = (client) => client.execute('CREATE TABLE names (name TEXT UNIQUE)')
  const client = createClient({ data: 'jest-' + format + '-libsql', setup })

  const transaction = await client.transaction()
  await transaction.execute('INSERT INTO names VALUES (?)', ['x'])
  await transaction.commit()

  await expect(client.execute("INSERT INTO names VALUES ('x')")).rejects.toMatchObject({ code: 'SQLITE_CONSTRAINT' })
  await client.close()
})

${tryThreads}

test('synod/libsql runs slow statements on threads', async () => {
  expect(await tryThreads(createClient, 'jest-' + format + '-threads')).toBe('${threadsWork}')
})

test('the client writes, reads and locks', async () => {
  const client = connectToServer('127.0.0.1:' + serverPort)
  await client.put('greeting', format)
  expect((await client.get('greeting')).value).toBe(format)

  const lock = await client.lock('invoices')
  expect(lock.signal.aborted).toBe(false)
  await lock.release()
  await client.close()
})

test('simulateReplicas replicates a random function', async () => {
  const machine = { initial: () => '', apply: () => newId() }
  await simulateReplicas({ machine, seeds: 1, disturbances: false }, async (replicas) => {
    expect(await replicas.replica().propose(1)).toHaveLength(36)
  })
})
`

const modules = `
import { simulateCluster } from 'synod/server/testing'
import { randomUUID as newId } from 'node:crypto'
import { createRequire } from 'node:module'
import { connect as connectToServer } from '@synod/client'
import { collections, connect, replicate, table } from 'synod'
import { createClient } from 'synod/libsql'
import { simulateReplicas } from 'synod/simulate-replicas'
import { sqlite } from 'synod/sqlite'

const require = createRequire(import.meta.url)
const format = 'esm'
${tests}
test('simulateCluster runs a module, and explains why it cannot run a function', async () => {
  const options = { members: 1, seed: 1, faults: [] }
  expect(await simulateCluster(options, new URL('./scenario.mjs', import.meta.url))).toMatchObject({ seeds: 1 })
  await expect(simulateCluster(options, async () => {})).rejects.toThrow('pass its URL')
})
`

const commonJs = `
const crypto = require('node:crypto')
const { connect: connectToServer } = require('@synod/client')
const { collections, connect, replicate, table } = require('synod')
const { createClient } = require('synod/libsql')
const { simulateReplicas } = require('synod/simulate-replicas')
const { sqlite } = require('synod/sqlite')

const newId = () => crypto.randomUUID()
const format = 'cjs'
${tests}`

const scenario = `
export default async (world) => {
  await world.connect().put('greeting', 'hello')
}
`

/** `jest` is the path of Jest's program. */
export async function tryJest(project: Project, jest: string): Promise<void> {
  const config = {
    setupFiles: ['synod/jest'],
    testMatch: ['<rootDir>/*.jest.?js'],
    testTimeout: 120_000,
    transform: {},
    cacheDirectory: '<rootDir>/jest-cache',
  }
  project.write('jest.config.json', JSON.stringify(config))
  project.write('modules.jest.mjs', modules)
  project.write('common.jest.cjs', commonJs)
  project.write('scenario.mjs', scenario)

  await withServer(project, async (serverPort) => {
    project.write('jest-settings.json', JSON.stringify({ serverPort, memberPort: await freePorts(2) }))
    project.run('node', '--experimental-vm-modules', jest, '--runInBand')
  })
}
