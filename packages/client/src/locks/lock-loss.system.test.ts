import { pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { OneNode } from '../../../server/test/fixtures/one-node.ts'
import { wayTo } from '../../../server/test/fixtures/way-to.ts'
import { connect, LeaseLost } from '../api/index.ts'
import type { Client } from '../api/index.ts'

// A lock is a key attached to a lease of `ttl` seconds. If either may be gone, the lock's `signal` must abort before
// the next client acquires the lock. A blocked event loop alone must not lose it, because the client renews its leases
// on a separate thread.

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

test('a holder is notified when another client deletes its key', async () => {
  await using held = await kv.lock('deleted', { ttl: 600 })

  await kv.delete(held.key)

  await expect.poll(() => held.signal.reason, { timeout: 15_000 }).toBeInstanceOf(LeaseLost)
})

test('pitfall G4: a client whose lease ended while it waited gets the lock only with a new lease', async () => {
  const held = await kv.lock('C', { ttl: 600 })
  const waiting = kv.lock('C', { ttl: 600 })
  await waitForQueue('C', 2)

  // Revoke the waiting client's lease behind its back.
  const { entries } = await kv.list({ prefix: 'C' })
  const waiter = entries.find(({ key }) => key !== held.key) ?? expect.unreachable('no client waits')
  const ignored = { applied: () => {}, readable: () => {}, failed: () => {} }
  node.etcd.member.submit({ type: 'leaseRevoke', id: waiter.lease }, ignored)

  await held.release()
  const next = await waiting

  expect((await kv.get(next.key))?.lease).not.toBe(waiter.lease)
  expect((await kv.list({ prefix: 'C' })).entries.map(({ key }) => key)).toEqual([next.key])
  await next.release()
})

test('a partitioned holder is notified before the next client acquires the lock', async () => {
  // Only the holder connects through this TCP proxy.
  const proxy = await wayTo(node.port)
  const other = connect(proxy.url, { timeout: 1000 })
  onTestFinished(() => other.close())
  const held = await other.lock('D', { ttl: 3 })
  const waiting = kv.lock('D', { ttl: 600 })

  // The holder's connection stays open, but carries nothing any more.
  proxy.cut()
  const next = await waiting

  expect(held.signal.reason).toBeInstanceOf(LeaseLost)
  // A lock's token is the revision at which it was acquired.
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

  // Collect all of the holder's messages, but wait only for the first.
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
