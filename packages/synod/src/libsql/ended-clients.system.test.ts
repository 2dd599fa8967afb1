import { promiseHooks, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect, test, vi } from 'vitest'
import { column, open } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { silent } from '../replicate/options.ts'
import { SqlSession } from './sql/session.ts'
import type { Config } from './startup/config.ts'
import { createClient, type Client } from './create-client.ts'
import { Gate } from './startup/gate.ts'

// @module-tag slow
// Its quicker twin is create-client.system.test.ts.

// Goal: memory does not grow with the clients that a process has seen. Method: beside one client that keeps the member
// running, let many come and go. Keep weak references to their objects, and count those that a garbage collection leaves.

const clientCount = 40
/** The member may still refer to its last few calls. */
const remainingMax = 10

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

function expectRemaining(references: readonly WeakRef<object>[]) {
  const countRemaining = (): number => {
    collectGarbage()
    return references.filter((reference) => reference.deref() !== undefined).length
  }
  return expect.poll(countRemaining, { interval: 500 })
}

/** Calls `useClient` once for each client, and returns those clients' sessions and gates. */
async function sessionsAndGatesOf(useClient: () => Promise<void>): Promise<WeakRef<object>[]> {
  // Each client opens its gate, and each transaction rewinds its session.
  const spies = [vi.spyOn(Gate.prototype, 'open'), vi.spyOn(SqlSession.prototype, 'rewind')]
  try {
    for (let count = 0; count < clientCount; count++) await useClient()

    const objects = new Set(spies.flatMap(({ mock }) => mock.contexts as object[]))
    const references = [...objects].map((object) => new WeakRef(object))
    expect(references.length).toBeGreaterThanOrEqual(2 * clientCount)
    return references
  } finally {
    for (const spy of spies) spy.mockRestore()
  }
}

/** Calls `useClient` once for each client, and returns the promises that were created meanwhile. */
async function promisesOf(useClient: () => Promise<void>): Promise<WeakRef<object>[]> {
  const references: WeakRef<object>[] = []
  const stopRecording = promiseHooks.onInit((promise) => references.push(new WeakRef(promise)))
  try {
    for (let count = 0; count < clientCount; count++) await useClient()
    return references
  } finally {
    stopRecording()
  }
}

async function runningMember(): Promise<{ readonly kept: Client; readonly config: Config }> {
  const config = { data: folder(), log: silent }
  const kept = open(config)
  await kept.execute('CREATE TABLE t (v)')
  return { kept, config }
}

/** A transaction records a stack trace, which refers to the client. */
async function writeInTransaction(client: Client, sql: string): Promise<void> {
  const transaction = await client.transaction()
  await transaction.execute(sql)
  await transaction.commit()
}

/** Writes on the common connection, and then makes that the client's own, which the member must close later. */
async function writeAndKeepConnection(client: Client): Promise<void> {
  await writeInTransaction(client, 'INSERT INTO t VALUES (1)')
  await writeInTransaction(client, 'CREATE TEMP TABLE own (v)')
}

test('closed clients leave no session behind, even if their signal lives on', async () => {
  const { config } = await runningMember()
  const { signal } = new AbortController()

  const sessionsAndGates = await sessionsAndGatesOf(async () => {
    const client = createClient({ ...config, signal })
    await writeAndKeepConnection(client)
    await client.close()
  })

  await expectRemaining(sessionsAndGates).toBeLessThan(remainingMax)
  expect(signal.aborted).toBe(false)
})

test('a signal closes a client that was closed and has reconnected', async () => {
  const { config } = await runningMember()
  const controller = new AbortController()
  const client = open({ ...config, signal: controller.signal })
  await client.close()
  client.reconnect()

  controller.abort()

  expect(client.closed).toBe(true)
})

test('dropped clients leave no session behind and only one gate, which keeps the member running', async () => {
  const { kept, config } = await runningMember()

  const sessionsAndGates = await sessionsAndGatesOf(() => writeAndKeepConnection(createClient(config)))

  await expectRemaining(sessionsAndGates).toBeLessThan(remainingMax)
  expect(await column(kept, 'SELECT count(*) FROM t')).toEqual([clientCount])
})

test('the setups of closed clients leave no promise behind', async () => {
  const { config } = await runningMember()

  const promises = await promisesOf(async () => {
    const client = createClient({ ...config, setup: () => undefined })
    await client.execute('SELECT 1')
    await client.close()
  })

  await expectRemaining(promises).toBeLessThan(clientCount)
})
