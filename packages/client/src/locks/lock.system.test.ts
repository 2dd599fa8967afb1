import { afterAll, beforeAll, expect, test } from 'vitest'
import { OneNode } from '../../../server/test/fixtures/one-node.ts'
import { connect, LeaseLost } from '../api/index.ts'
import type { Client } from '../api/index.ts'

// Only one client holds a lock at a time, and the others wait in a queue. A lock's `signal` aborts once the lock may be
// lost, and its `token` is the revision at which it was acquired. The tests share one member, and `ttl` is in seconds.

/** A member that grants leases as short as a second. */
const node = new OneNode({ heartbeatInterval: 50, electionTimeout: 500 })
let kv: Client
beforeAll(async () => {
  await node.start()
  kv = connect(node.url)
})
afterAll(async () => {
  kv.close()
  await node.stop()
})

/** Resolves when `count` clients hold the lock or wait for it. Each of them has one key under the lock's name. */
async function waitForQueue(name: string, count: number): Promise<void> {
  while ((await kv.list({ prefix: name })).count !== count) await new Promise(setImmediate)
}

test('a lock has one holder at a time, with increasing tokens, and passes on as soon as it is released', async () => {
  const held = await kv.lock('A', { ttl: 600 })
  const waiting = kv.lock('A', { ttl: 600 })
  await waitForQueue('A', 2)
  expect(held.signal.aborted).toBe(false)

  await held.release()
  expect(held.signal.reason).toBeInstanceOf(LeaseLost)

  const next = await waiting
  expect(next.token).toBeGreaterThan(held.token)

  await next.release()
  await waitForQueue('A', 0)
})

test('a client that is closed while it asks for its first lock rejects that call', async () => {
  const client = connect(node.url)
  const asked = client.lock('closed')

  client.close()

  await expect(asked).rejects.toThrow('the client is closed')
})

test('a client that gives up waiting leaves nothing behind', async () => {
  await using held = await kv.lock('B')
  const stop = new AbortController()
  const waiting = kv.lock('B', { signal: stop.signal })
  await waitForQueue('B', 2)

  stop.abort(new Error('enough'))
  await expect(waiting).rejects.toThrow('enough')
  await waitForQueue('B', 1)

  await expect(kv.lock('B', { signal: stop.signal })).rejects.toThrow('enough')
  expect(held.signal.aborted).toBe(false)
})

test('exactly one of several attempts takes a free lock, and the others write nothing', async () => {
  // Every write raises the store's revision by one. `list` is called only to read that revision.
  const { revision } = await kv.list('T')

  const attempts = await Promise.all([1, 2, 3].map(async () => kv.tryLock('T', { ttl: 600 })))
  const winners = attempts.filter((lock) => lock !== undefined)

  // A lock's token is the revision at which it was acquired.
  expect(winners.map(({ token }) => token)).toEqual([revision + 1])
  expect((await kv.list('T')).revision).toBe(revision + 1)

  // The winner's lock passes on to a waiting client as usual.
  const waiting = kv.lock('T')
  await waitForQueue('T', 2)
  await winners[0]?.release()
  await using next = await waiting
  expect(next.token).toBeGreaterThan(revision + 1)
  expect(await kv.tryLock('T')).toBeUndefined()
})

test('an attempt with a deadline leaves the queue when it passes, and takes a lock that is released in time', async () => {
  // `wait` is in milliseconds. A free lock is taken even if the deadline passes before the member responds.
  const held = await kv.tryLock('W', { wait: 0.001, ttl: 600 })
  expect(held).toBeDefined()

  expect(await kv.tryLock('W', { wait: 30 })).toBeUndefined()
  await waitForQueue('W', 1)

  const waiting = kv.tryLock('W', { wait: Infinity })
  await waitForQueue('W', 2)
  await held?.release()
  await using next = await waiting
  expect(next?.signal.aborted).toBe(false)
})

test('an attempt rejects if its signal is aborted, or its deadline is not a number', async () => {
  await expect(kv.tryLock('W', { signal: AbortSignal.abort(new Error('enough')) })).rejects.toThrow('enough')
  await expect(kv.tryLock('W', { wait: NaN })).rejects.toThrow('`wait` must be a number')
})
