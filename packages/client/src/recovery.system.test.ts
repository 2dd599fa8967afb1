import { once } from 'node:events'
import { connect as dial, createServer } from 'node:net'
import type { AddressInfo, Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { expect, onTestFinished, test, vi } from 'vitest'
import { noLeader } from '../../server/test/fixtures/one-node.ts'
import type { OneNode } from '../../server/test/fixtures/one-node.ts'
import { startedNode } from '../../server/test/fixtures/started-node.ts'
import { Compacted, connect, Rejected } from './api/index.ts'
import type { Client } from './api/index.ts'

// When a cluster is recovered from a backup, or replaced, its clients find another history at the same address.
//
// Goal: a client then gives up whatever it has from the old history: watches, mirrors, locks, leases and pages. But it
// gives up nothing because of a member that only lags, or that is left over from an earlier cluster.
//
// Method: clusters of one member, and a proxy that moves from one to another. An empty cluster is at revision 1, and
// each put adds 1. Setting `replica.failure` to `noLeader` makes a member act as if it had lost its quorum.

function client(...endpoints: string[]): Client {
  const connected = connect(endpoints)
  onTestFinished(() => connected.close())
  return connected
}

/** Starts a cluster of one member, and writes `puts`, which has the form `key=value key=value`. `token` sets its ID. */
async function clusterWith(token: string, puts: string): Promise<OneNode> {
  const node = await startedNode({ initialClusterToken: token })
  const writer = client(node.url)
  for (const put of puts.split(' ')) {
    const [key = '', value = ''] = put.split('=')
    await writer.put(key, value)
  }
  return node
}

/** A TCP proxy in front of a member. `moveTo` closes its connections, and sends later ones to another member. */
async function proxyTo(first: OneNode): Promise<{ readonly url: string; moveTo(node: OneNode): void }> {
  let { port } = first
  const sockets = new Set<Socket>()
  const server = createServer({ noDelay: true }, (socket) => {
    sockets.add(socket)
    pipeline(socket, dial({ port, host: '127.0.0.1', noDelay: true }), socket, () => sockets.delete(socket))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())

  const moveTo = (node: OneNode): void => {
    port = node.port
    for (const socket of sockets) socket.destroy()
  }
  return { url: `127.0.0.1:${(server.address() as AddressInfo).port}`, moveTo }
}

async function waitForWatches(node: OneNode, count: number): Promise<void> {
  await expect.poll(() => node.etcd.watches.watches.count, { interval: 5 }).toBe(count)
}

/** Reads until the client has noticed that its connection was closed. */
async function waitForReconnection(kv: Client): Promise<void> {
  await expect.poll(async () => kv.count('none'), { interval: 5 }).toBe(0)
}

/** Creates a lease with this ID, as if the cluster had recovered it. */
function grantIn({ etcd }: OneNode, id: bigint): Promise<void> {
  return new Promise((resolve, failed) => {
    etcd.member.submit(
      { type: 'leaseGrant', id, ttlSeconds: 60 },
      { applied: () => resolve(), readable: () => {}, failed },
    )
  })
}

// The old cluster has the token "old", and ends with `e/a=old` at revision 3. Each row describes its replacement.
for (const [what, token, puts, why] of [
  ['a new cluster ID', 'new', 'x=1 e/a=new x=2', /its ID changed/],
  ['a revision that went back', 'old', 'e/a=new', /went back from 3 to 2/],
  ['other writes at the same revisions', 'old', 'x=1 e/a=new x=2', /revision 3 has changed/],
] as const) {
  test(`after ${what}, a watch fails, and mirrors and leaders reload`, async () => {
    const old = await clusterWith('old', 'x=1 e/a=old')
    const address = await proxyTo(old)

    // Follow the key in three ways. Each has its own client, so that none learns of the change from another.
    const mirror = await client(address.url).mirror({ prefix: 'e/' })
    const leaders = client(address.url).leaders('e')
    const watch = client(address.url).watch('e/a', { from: 1 })
    await Promise.all([leaders.next(), watch.next()])
    const nextLeader = leaders.next()
    await waitForWatches(old, 3)

    const recovered = await clusterWith(token, puts)
    address.moveTo(recovered)

    const error: unknown = await watch.next().catch((reason: unknown) => reason)
    expect(error).toBeInstanceOf(Compacted)
    expect(String(error)).toMatch(why)
    expect((await nextLeader).value).toBe('new')
    await expect.poll(() => mirror.get('e/a')?.value, { timeout: 20_000 }).toBe('new')

    // The mirror keeps following the new cluster.
    await client(recovered.url).put('e/b', 'later')
    await expect.poll(() => mirror.get('e/b')?.value).toBe('later')
  })
}

for (const [what, token] of [
  ['a lagging member', 'current'],
  ['a survivor of an earlier cluster', 'earlier'],
] as const) {
  test(`${what} is not mistaken for a recovery`, async () => {
    const current = await clusterWith('current', 'a=1 a=2')
    const stale = await clusterWith(token, 'a=1')
    // The stale member accepts watches, but cannot reach a quorum.
    stale.replica.failure = noLeader
    const readAtStale = vi.spyOn(stale.replica, 'read')
    const address = await proxyTo(current)

    const kv = client(current.url, stale.url)
    const lock = await kv.lock('job')
    const watch = kv.watch('a', { from: 3 })
    await watch.next()

    // The restart closes the watch's connection, and the watch fails over to the stale member. The client tries to
    // confirm that member's history with a linearizable read, which fails.
    await current.restart()
    const next = watch.next()
    await expect.poll(() => readAtStale).toHaveBeenCalled()

    // Another restart sends the watch back to the current member, where it continues.
    await stale.restart()
    await client(current.url).put('a', '3')
    expect((await next).value).toMatchObject({ changes: [{ value: '3' }] })

    // A serializable read from the stale member ends no lock or lease either.
    const reader = client(address.url)
    const lease = await reader.lease()
    address.moveTo(stale)
    await expect.poll(async () => reader.get('a', { serializable: true })).toMatchObject({ value: '1' })
    expect([lock.signal.aborted, lease.signal.aborted]).toEqual([false, false])
  })
}

test('a mirror reports each change that it missed while its member restarted', async () => {
  const node = await clusterWith('one', 'a=1')
  const values: string[] = []
  await client(node.url).mirror('a', { onChange: ({ changes }) => values.push(...changes.map(({ value }) => value)) })
  await waitForWatches(node, 1)

  await node.restart()
  for (const value of ['2', '3']) await client(node.url).put('a', value)

  await expect.poll(() => values).toEqual(['2', '3'])
})

test('a mirror leaves a survivor once another call of its client has reached the new cluster', async () => {
  const old = await clusterWith('old', 'a=old')
  const recovered = await clusterWith('new', 'a=new')
  const kv = client(old.url, recovered.url)
  const mirror = await kv.mirror('a')
  await waitForWatches(old, 1)

  // The read fails at the old member, and so goes on to the new cluster.
  old.replica.failure = noLeader
  await kv.get('a')

  await expect.poll(() => mirror.get('a')?.value, { timeout: 20_000 }).toBe('new')
})

test('a lock is lost although its lease was recovered, and a registration is written again', async () => {
  const address = await proxyTo(await clusterWith('old', 'a=1'))
  const recovered = await clusterWith('new', 'a=1')
  const kv = client(address.url)
  // With a TTL this long, neither lease is renewed or expires during the test.
  const lock = await kv.lock('job', { ttl: 600 })
  await kv.register('service', 'here', { ttl: 600 })
  await grantIn(recovered, (await kv.get(lock.key))?.lease ?? 0n)

  address.moveTo(recovered)
  await waitForReconnection(kv)

  expect(String(lock.signal.reason)).toMatch(/LeaseLost.*recovered or replaced/)
  await expect.poll(async () => kv.get('service')).toMatchObject({ value: 'here' })
})

test('a renewal in another cluster does not extend a lease', async () => {
  const address = await proxyTo(await clusterWith('old', 'a=1'))
  const recovered = await clusterWith('new', 'a=1')
  // The lease is renewed after a third of its TTL, which is when the client reaches the other cluster.
  const ttlSeconds = 6
  const { id, signal } = await client(address.url).lease(ttlSeconds)
  await grantIn(recovered, id)

  address.moveTo(recovered)
  await once(signal, 'abort')

  expect(String(signal.reason)).toMatch(/recovered or replaced/)
})

test('pages and new watches do not continue at a revision of the old cluster', async () => {
  const address = await proxyTo(await clusterWith('old', 'a=1 b=1'))
  const kv = client(address.url)
  const pages = kv.pages({ prefix: '' }, { size: 1 })
  await pages.next()
  const { revision } = await kv.put('c', '1')

  // The old cluster is now at revision 4, and the new one at 3.
  address.moveTo(await clusterWith('new', 'a=2 b=2'))
  await waitForReconnection(kv)

  await expect(pages.next()).rejects.toThrow(/recovered or replaced/)
  await expect(kv.watch('a', { from: revision + 1 }).next()).rejects.toThrow(/went back from 4 to 3/)
})

test('a failed release can be retried', async () => {
  const node = await startedNode()
  const kv = client(node.url)

  const lock = await kv.lock('job', { ttl: 600 })
  const registration = await kv.register('service', '', { ttl: 600 })

  for (const held of [lock, registration]) {
    node.replica.failure = noLeader
    await expect(held.release()).rejects.toThrow(Rejected)

    node.replica.failure = undefined
    await held.release()
  }

  expect(await kv.count({ prefix: '' })).toBe(0)
})
