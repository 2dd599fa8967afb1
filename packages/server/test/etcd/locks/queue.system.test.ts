import { expect, test } from 'vitest'
import { startedNode } from '../../fixtures/started-node.ts'
import type { Json } from '../../conformance/transcript.ts'
import { connectTo, grantLease, lock, queuedKeys, untilCallsWait } from '../../fixtures/locks/lock-queue.ts'

// Goal: clients get a lock or leadership one at a time and in order. Method: a third-party client over real
// connections. Each client that wants the lock `L` adds the key `L/LEASE` to a queue, and the client with the oldest
// key holds the lock. An election works the same way.
//
// `lock` is the part of a request that names `L`. `untilCallsWait(node, n)` waits until n calls, by default one, wait
// for a change in the queue. Such a call has an internal watch, so a watch count of 0 shows that none has leaked.

test('clients hold a lock one at a time, with increasing create revisions', async () => {
  const node = await startedNode()
  const client = connectTo(node)
  let holders = 0
  const created: number[] = []

  const work = async (id: number): Promise<void> => {
    await grantLease(client, id)
    const held = (await client.call('Lock/Lock', { ...lock, lease: String(id) })) as { key: string }
    holders++
    expect(holders).toBe(1)

    const { kvs } = (await client.call('KV/Range', { key: held.key })) as { kvs: { createRevision: string }[] }
    created.push(Number(kvs[0]?.createRevision))
    holders--
    await client.call('Lock/Unlock', { key: held.key })
  }

  await Promise.all(Array.from({ length: 20 }, async (_, i) => work(i + 1)))

  expect(created).toEqual(created.toSorted((a, b) => a - b))
  expect(new Set(created).size).toBe(20)
  expect(queuedKeys(node)).toEqual([])
  expect(node.etcd.watches.watches.count).toBe(0)
})

test('300 waiters on one connection get the lock in turn, and do not block its release', async () => {
  const node = await startedNode()
  const client = connectTo(node)
  // One lease for the first holder, and one for each waiter.
  const ids = Array.from({ length: 301 }, (_, i) => i + 1)
  for (const id of ids) node.etcd.member.store.apply({ type: 'leaseGrant', id: BigInt(id), ttlSeconds: 100 })

  const holders: number[] = []
  const all = ids.map(async (id) => {
    const held = (await client.call('Lock/Lock', { ...lock, lease: String(id) })) as { key: string }
    holders.push(id)
    // The first holder keeps the lock until all others wait.
    if (holders.length === 1) await untilCallsWait(node, 300)
    await client.call('Lock/Unlock', { key: held.key })
  })
  await Promise.all(all)

  expect(holders).toEqual(ids)
  expect(queuedKeys(node)).toEqual([])
})

test('an observer sees each leader and each value, including the first leader', async () => {
  const node = await startedNode()
  const client = connectTo(node)
  await Promise.all([grantLease(client, 1), grantLease(client, 2)])

  const stream = client.stream('Election/Observe')
  stream.send(lock)
  await untilCallsWait(node)

  const elected = await client.call('Election/Campaign', { ...lock, lease: '1', value: btoa('a') })
  const next = client.call('Election/Campaign', { ...lock, lease: '2', value: btoa('c') })
  // The observer and the second candidate are waiting.
  await untilCallsWait(node, 2)

  // The first leader changes its value from a to b, and resigns. The second then leads with c.
  const { leader } = elected as { leader: Json }
  await client.call('Election/Proclaim', { leader, value: btoa('b') })
  await client.call('Election/Resign', { leader })
  await next

  const values: string[] = []
  for (let i = 0; i < 3; i++) {
    const { kv } = (await stream.next()) as { kv: { value: string } }
    values.push(Buffer.from(kv.value, 'base64').toString())
  }
  expect(values).toEqual(['a', 'b', 'c'])

  stream.cancel()
  await untilCallsWait(node, 0)
  expect(node.etcd.watches.watches.count).toBe(0)
})
