import { queryObjects } from 'node:v8'
import { expect, test } from 'vitest'
import { column, open } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { silent } from '../replicate/options.ts'
import { SqlSession } from '../sqlite/interactive/session.ts'
import type { Config } from './config.ts'
import { createClient, type Client } from './create-client.ts'
import { Gate } from './gate.ts'

// @module-tag slow
// Its quicker twin is create-client.system.test.ts.

// Goal: memory does not grow with the clients that a process has seen. Method: beside one client that keeps the member
// running, let many come and go, and count the objects that a garbage collection leaves.

const clientCount = 40
/** The member may still refer to its last few calls. */
const remainingMax = 10

/** Each count runs a garbage collection. */
const rarely = { interval: 1000 }

function countOf(type: Parameters<typeof queryObjects>[0]): number {
  return queryObjects(type, { format: 'count' })
}

async function runningMember(): Promise<{ readonly kept: Client; readonly config: Config }> {
  const config = { data: folder(), log: silent }
  const kept = open(config)
  await kept.execute('CREATE TABLE t (v)')
  return { kept, config }
}

/** A transaction records a stack trace, which refers to the client. */
async function writeInTransaction(client: Client): Promise<void> {
  const transaction = await client.transaction()
  await transaction.execute('INSERT INTO t VALUES (1)')
  await transaction.commit()
}

test('closed clients leave no session behind, even if their signal lives on', async () => {
  const { config } = await runningMember()
  const { signal } = new AbortController()
  const before = countOf(SqlSession)

  for (let count = 0; count < clientCount; count++) {
    const client = createClient({ ...config, signal })
    await writeInTransaction(client)
    await client.close()
  }

  await expect.poll(() => countOf(SqlSession) - before, rarely).toBeLessThan(remainingMax)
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
  const before = countOf(SqlSession) + countOf(Gate)

  for (let count = 0; count < clientCount; count++) await writeInTransaction(createClient(config))

  const remaining = (): number => countOf(SqlSession) + countOf(Gate) - before
  await expect.poll(remaining, rarely).toBeLessThan(remainingMax)
  expect(await column(kept, 'SELECT count(*) FROM t')).toEqual([clientCount])
})

test('the setups of closed clients leave no promise behind', async () => {
  const { config } = await runningMember()
  const before = countOf(Promise)

  for (let count = 0; count < clientCount; count++) {
    const client = createClient({ ...config, setup: () => undefined })
    await client.execute('SELECT 1')
    await client.close()
  }

  await expect.poll(() => countOf(Promise) - before, rarely).toBeLessThan(clientCount)
})
