import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { OneNode } from '../../../server/test/fixtures/one-node.ts'
import { wayTo } from '../../../server/test/fixtures/way-to.ts'
import { Cluster } from '../cluster/cluster.ts'
import { connect, LeaseLost } from '../api/index.ts'
import type { Client, Lock } from '../api/index.ts'
import { LeaseClock } from '../leases/lease-clock.ts'
import { Lease } from '../leases/lease.ts'

// Goal: only one client holds a lock at a time, a holder that may have lost it is notified before the next one acquires
// it, and a program with a blocked event loop keeps it. Method: several clients of one member.
//
// Each client that holds a lock or waits for it has one key under the lock's name, attached to a lease of `ttl`
// seconds. A lock's `signal` aborts once the lock may be lost, and its `token` is the revision at which it was
// acquired. An election (`campaign`) is a lock with a value. Titles with "pitfall" refer to the project's list of known
// mistakes.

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

/** Resolves when `count` clients hold the lock or wait for it. */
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

test('a holder is notified when another client deletes its key', async () => {
  await using held = await kv.lock('deleted', { ttl: 600 })

  await kv.delete(held.key)

  await expect.poll(() => held.signal.reason, { timeout: 15_000 }).toBeInstanceOf(LeaseLost)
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

test('pitfall G4: a client whose lease ended while it waited gets the lock only with a new lease', async () => {
  const held = await kv.lock('C', { ttl: 600 })
  const waiting = kv.lock('C', { ttl: 600 })
  await waitForQueue('C', 2)

  // Revoke the waiting client's lease behind its back.
  const [, second] = (await kv.list({ prefix: 'C' })).entries.toSorted((a, b) => a.createRevision - b.createRevision)
  const ignored = { applied: () => {}, readable: () => {}, failed: () => {} }
  node.etcd.member.submit({ type: 'leaseRevoke', id: second?.lease ?? 0n }, ignored)

  await held.release()
  const next = await waiting

  expect((await kv.get(next.key))?.lease).not.toBe(second?.lease)
  expect((await kv.list({ prefix: 'C' })).entries.map(({ key }) => key)).toEqual([next.key])
  await next.release()
})

test('pitfall G4: after a pause, the signal shows that the lock is lost before any timer fires', () => {
  // The lease needs a cluster, but this test makes no calls.
  const cluster = new Cluster({ endpoints: [], timeout: 1 })
  const checks = [
    (signal: AbortSignal) => expect(signal.aborted).toBe(true),
    (signal: AbortSignal) => expect(() => signal.throwIfAborted()).toThrow(LeaseLost),
  ]

  // Each check gets a new lease, so that it is the first to read the clock after the pause.
  for (const expectAborted of checks) {
    const clock = new LeaseClock()
    // The lease was renewed just now, for 600 seconds.
    clock.renewed(process.hrtime.bigint(), 600)
    const { signal } = new Lease(cluster, 1n, clock, () => undefined)
    signal.throwIfAborted()
    expect(signal.aborted).toBe(false)

    // Move the lease's end into the past, as a long pause would.
    new BigInt64Array(clock.memory).fill(0n)

    expectAborted(signal)
    expect(signal.reason).toBeInstanceOf(LeaseLost)
  }
})

test('observers see each elected leader', async () => {
  const firstLeader = await kv.campaign('E', 'one')
  const leaders = kv.leaders('E')

  expect((await leaders.next()).value).toBe('one')

  const secondLeader = kv.campaign('E', 'two')
  await firstLeader.release()
  expect((await leaders.next()).value).toBe('two')

  await (await secondLeader).release()
  await leaders.return()
})

test('observers that ask for vacancies see them, and others see only leaders', async () => {
  const stop = new AbortController()
  const withVacancies = kv.leaders('V', { vacancies: true })
  const leadersOnly = kv.leaders('V', stop.signal)

  // Nobody leads yet. One observer reports that as undefined, while the other waits for the first leader.
  const firstLeader = leadersOnly.next()
  expect(await withVacancies.next()).toEqual({ done: false, value: undefined })

  const leader = await kv.campaign('V', 'one')
  expect([(await withVacancies.next()).value, (await firstLeader).value]).toEqual(['one', 'one'])

  await leader.release()
  const secondLeader = leadersOnly.next()
  expect(await withVacancies.next()).toEqual({ done: false, value: undefined })

  // An empty value is a leader too, not a vacancy.
  await using _ = await kv.campaign('V', '')
  expect([(await withVacancies.next()).value, (await secondLeader).value]).toEqual(['', ''])

  stop.abort()
  expect(await leadersOnly.next()).toMatchObject({ done: true })
  await withVacancies.return()
})

test('exactly one of several attempts takes a free lock, and the others write nothing', async () => {
  // Every write raises the store's revision by one. `list` is called only to read that revision.
  const { revision } = await kv.list('T')

  const attempts = await Promise.all([1, 2, 3].map(async () => kv.tryLock('T', { ttl: 600 })))
  const winners = attempts.filter((lock) => lock !== undefined)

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

test('a leader resigns when its work returns', async () => {
  const seen: (string | undefined)[] = []

  await kv.lead('R', 'me', async ({ key }) => seen.push((await kv.get(key))?.value))

  expect(seen).toEqual(['me'])
  expect(await kv.count({ prefix: 'R/' })).toBe(0)
})

test('a leader resigns when its work fails', async () => {
  await expect(kv.lead('R', 'me', () => Promise.reject(new Error('a bug')))).rejects.toThrow('a bug')

  expect(await kv.count({ prefix: 'R/' })).toBe(0)
})

test('a leader that is stopped keeps its key until its work has ended, and does not hide other errors', async () => {
  const stop = new AbortController()
  const work = async ({ key, signal }: Lock): Promise<void> => {
    stop.abort()
    throw new Error(`aborted: ${signal.aborted}, keys: ${await kv.count(key)}`)
  }

  await expect(kv.lead('S', 'me', work, { signal: stop.signal })).rejects.toThrow('aborted: true, keys: 1')
  expect(await kv.count({ prefix: 'S/' })).toBe(0)
})

test('a partitioned holder is notified before the next client acquires the lock', async () => {
  const proxy = await wayTo(node.port)
  const other = connect(proxy.url, { timeout: 1000 })
  onTestFinished(() => other.close())
  const held = await other.lock('D', { ttl: 3 })
  const waiting = kv.lock('D', { ttl: 600 })

  proxy.cut()
  const next = await waiting

  expect(held.signal.reason).toBeInstanceOf(LeaseLost)
  expect(next.token).toBeGreaterThan(held.token)
  await next.release()
})

/** Holds a lock with a TTL of two seconds while its event loop is blocked for five. */
const blockedHolder = `
const { parentPort, workerData } = require('node:worker_threads')
import(workerData.client).then(async ({ connect }) => {
  const client = connect(workerData.url)
  const lock = await client.lock('F', { ttl: 2 })
  parentPort.postMessage('held')
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5000)
  parentPort.postMessage(lock.signal.aborted ? 'lost' : 'kept')
  client.close()
})`

test('a holder whose event loop is blocked keeps its lock', async () => {
  const module = pathToFileURL(`${import.meta.dirname}/../api/index.ts`).href
  const holder = new Worker(blockedHolder, { eval: true, workerData: { url: node.url, client: module } })
  onTestFinished(async () => void (await holder.terminate()))

  const messages: string[] = []
  await new Promise<void>((resolve, reject) => {
    holder.on('error', reject)
    holder.on('message', (text: string) => {
      messages.push(text)
      resolve()
    })
  })

  // This lock is granted only after the holder has closed its client, and its lease has expired.
  const next = await kv.lock('F', { ttl: 600 })
  expect(messages).toEqual(['held', 'kept'])
  await next.release()
})
