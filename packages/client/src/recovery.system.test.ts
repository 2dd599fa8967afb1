import { once } from 'node:events'
import { expect, test } from 'vitest'
import type { OneNode } from '../../server/test/fixtures/one-node.ts'
import { connectForTest } from '../test/fixtures/client/connect-for-test.ts'
import { movableProxyTo, startCluster, waitForWatches } from '../test/fixtures/client/replaced-cluster.ts'
import { Compacted } from './api/index.ts'
import type { Client } from './api/index.ts'

// When a cluster is recovered from a backup, or replaced, its clients find another history at the same address. They
// must then give up whatever they have from the old history: watches, mirrors, locks, leases and pages.
//
// Each cluster has one member, and its `token` determines its ID. It starts at revision 1, and each put adds 1. A proxy
// moves the clients from one cluster to another.

/** Reads until the client has noticed that its connection was closed. */
async function waitForReconnection(kv: Client): Promise<void> {
  await expect.poll(async () => kv.count('none'), { interval: 5 }).toBe(0)
}

/** Creates a lease with this ID, as if the cluster had recovered it. */
function recreateLease({ etcd }: OneNode, id: bigint): Promise<void> {
  return new Promise((resolve, failed) => {
    etcd.member.submit(
      { type: 'leaseGrant', id, ttlSeconds: 60 },
      { applied: () => resolve(), readable: () => {}, failed },
    )
  })
}

// Each row describes the replacement of the old cluster, which ends with `e/a=old` at revision 3.
for (const { what, token, puts, why } of [
  { what: 'a new cluster ID', token: 'new', puts: ['x=1', 'e/a=new', 'x=2'], why: /its ID changed/ },
  { what: 'a revision that went back', token: 'old', puts: ['e/a=new'], why: /went back from 3 to 2/ },
  {
    what: 'other writes at the same revisions',
    token: 'old',
    puts: ['x=1', 'e/a=new', 'x=2'],
    why: /revision 3 has changed/,
  },
]) {
  test(`after ${what}, a watch fails, and mirrors and leaders reload`, async () => {
    const old = await startCluster({ token: 'old', puts: ['x=1', 'e/a=old'] })
    const proxy = await movableProxyTo(old)

    // Follow the key in three ways. Each has its own client, so that none learns of the change from another.
    // To `leaders`, the key `e/a` looks like the only candidate in the election `e`.
    const mirror = await connectForTest(proxy.url).mirror({ prefix: 'e/' })
    const leaders = connectForTest(proxy.url).leaders('e')
    const watch = connectForTest(proxy.url).watch('e/a', { from: 1 })
    await Promise.all([leaders.next(), watch.next()])
    const nextLeader = leaders.next()
    await waitForWatches(old, 3)

    const recovered = await startCluster({ token, puts })
    proxy.moveTo(recovered)

    const error: unknown = await watch.next().catch((reason: unknown) => reason)
    expect(error).toBeInstanceOf(Compacted)
    expect(String(error)).toMatch(why)
    expect((await nextLeader).value).toBe('new')
    await expect.poll(() => mirror.get('e/a')?.value, { timeout: 20_000 }).toBe('new')

    // The mirror keeps following the new cluster.
    await connectForTest(recovered.url).put('e/b', 'later')
    await expect.poll(() => mirror.get('e/b')?.value).toBe('later')
  })
}

test('a lock is lost although its lease was recovered, and a registration is written again', async () => {
  const proxy = await movableProxyTo(await startCluster({ token: 'old', puts: ['a=1'] }))
  const recovered = await startCluster({ token: 'new', puts: ['a=1'] })
  const kv = connectForTest(proxy.url)
  // With a TTL this long, neither lease is renewed or expires during the test.
  const lock = await kv.lock('job', { ttl: 600 })
  await kv.register('service', 'here', { ttl: 600 })
  const lockEntry = (await kv.get(lock.key)) ?? expect.unreachable('the lock has no key')
  await recreateLease(recovered, lockEntry.lease)

  proxy.moveTo(recovered)
  await waitForReconnection(kv)

  expect(String(lock.signal.reason)).toMatch(/LeaseLost.*recovered or replaced/)
  await expect.poll(async () => kv.get('service')).toMatchObject({ value: 'here' })
})

test('a renewal in another cluster does not extend a lease', async () => {
  const proxy = await movableProxyTo(await startCluster({ token: 'old', puts: ['a=1'] }))
  const recovered = await startCluster({ token: 'new', puts: ['a=1'] })
  // The lease is renewed every third of its TTL, which is when the client reaches the other cluster.
  const ttlSeconds = 6
  const { id, signal } = await connectForTest(proxy.url).lease(ttlSeconds)
  await recreateLease(recovered, id)

  proxy.moveTo(recovered)
  await once(signal, 'abort')

  expect(String(signal.reason)).toMatch(/recovered or replaced/)
})

test('pages and new watches do not continue at a revision of the old cluster', async () => {
  const proxy = await movableProxyTo(await startCluster({ token: 'old', puts: ['a=1', 'b=1'] }))
  const kv = connectForTest(proxy.url)
  const pages = kv.pages({ prefix: '' }, { size: 1 })
  await pages.next()
  const { revision } = await kv.put('c', '1')

  // The old cluster is now at revision 4, and the new one at 3.
  proxy.moveTo(await startCluster({ token: 'new', puts: ['a=2', 'b=2'] }))
  await waitForReconnection(kv)

  await expect(pages.next()).rejects.toThrow(/recovered or replaced/)
  await expect(kv.watch('a', { from: revision + 1 }).next()).rejects.toThrow(/went back from 4 to 3/)
})
