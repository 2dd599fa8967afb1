import { expect, test } from 'vitest'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../../test/fixtures/client/connect-for-test.ts'
import { nextChanges } from '../../test/fixtures/client/watch-changes.ts'

// All watches of a client share one gRPC stream, but none of them can disturb the others.

test('hundreds of watches share one stream, move together to a restarted member, and leave nothing behind', async () => {
  const node = await startedNode()
  const kv = connectForTest(node.url)
  // The server's view: its open gRPC streams, and the watches on all of them.
  const { watches, streams } = node.etcd.watches
  const keys = Array.from({ length: 300 }, (_, i) => `k${i}`)
  const all = keys.map((key) => kv.watch(key, { from: 1 }))
  const first = Promise.all(all.map(nextChanges))
  await expect.poll(() => watches.count, { interval: 5 }).toBe(keys.length)

  await node.restart()
  const writer = connectForTest(node.url)
  await Promise.all(keys.map(async (key) => writer.put(key, 'v')))
  expect(await first).toEqual(keys.map((key) => [`put ${key} v`]))
  expect(streams.size).toBe(1)

  // The stream stays open until its last watch has ended.
  await Promise.all(all.slice(1).map(async (watch) => watch.return()))
  await expect.poll(() => watches.count, { interval: 5 }).toBe(1)

  await all[0]?.return()
  await expect.poll(() => streams.size, { interval: 5 }).toBe(0)
})

test('a refused watch does not disturb the others on its stream', async () => {
  const kv = connectForTest((await startedNode()).url)
  const { revision: from } = await kv.transaction({ do: ['a', 'b'].map((put) => ({ put, value: '1' })) })
  const emptyRange = { from: 'z', to: 'y' }
  const watches = [kv.watch('a', { from }), kv.watch(emptyRange), kv.watch('b', { from })]

  expect(await Promise.allSettled(watches.map(nextChanges))).toMatchObject([
    { value: ['put a 1'] },
    { reason: { name: 'Rejected', message: 'mvcc: watcher range is empty' } },
    { value: ['put b 1'] },
  ])
})

test('a slow consumer is suspended without stalling other watches, and then receives every change once', async () => {
  const node = await startedNode()
  const kv = connectForTest(node.url)
  const { revision: from } = await kv.put('a', '')
  const slow = kv.watch('a', { from })
  const fast = kv.watch('a', { from })
  await Promise.all([slow.next(), fast.next()])

  // Only the fast watch is consumed, while more is written than a watch may queue.
  const written: number[] = []
  for (let i = 0; i < 12; i++) {
    const { revision } = await kv.put('a', new Uint8Array(300_000))
    written.push(revision)
    expect((await fast.next()).value).toMatchObject({ revision })
  }
  // The client has suspended the slow watch, so the server has only the fast one.
  expect(node.etcd.watches.watches.count).toBe(1)

  const received: number[] = []
  for await (const { changes } of slow) {
    received.push(...changes.map(({ modRevision }) => modRevision))
    if (received.length >= written.length) break
  }
  expect(received).toEqual(written)
})
