import { expect, test, vi } from 'vitest'
import { noLeader } from '../../server/test/fixtures/one-node.ts'
import { connectForTest } from '../test/fixtures/client/connect-for-test.ts'
import { movableProxyTo, startCluster, waitForWatches } from '../test/fixtures/client/replaced-cluster.ts'

// A client gives up its watches, locks and leases when its cluster has been recovered from a backup. It must not do so
// because a member only lags, restarts, or is left over from an earlier cluster (a survivor).
//
// Each cluster has one member, and its `token` determines its ID. It starts at revision 1, and each put adds 1. Setting
// `replica.failure` to `noLeader` makes a member act as if it had lost its quorum.

for (const { what, token } of [
  { what: 'a lagging member', token: 'current' },
  { what: 'a survivor of an earlier cluster', token: 'earlier' },
]) {
  test(`${what} is not mistaken for a recovery`, async () => {
    const current = await startCluster({ token: 'current', puts: ['a=1', 'a=2'] })
    const stale = await startCluster({ token, puts: ['a=1'] })
    // The stale member accepts watches, but cannot reach a quorum.
    stale.replica.failure = noLeader
    const readAtStale = vi.spyOn(stale.replica, 'read')

    const kv = connectForTest([current.url, stale.url])
    const lock = await kv.lock('job')
    // Revision 3 is that of `a=2`, which the stale member does not have.
    const watch = kv.watch('a', { from: 3 })
    await watch.next()

    // The restart closes the watch's connection, and so the watch fails over to the stale member. The client tries to
    // confirm that member's history with a linearizable read, which fails.
    await current.restart()
    const next = watch.next()
    await expect.poll(() => readAtStale).toHaveBeenCalled()

    // Another restart sends the watch back to the current member, where it continues.
    await stale.restart()
    await connectForTest(current.url).put('a', '3')
    expect((await next).value).toMatchObject({ changes: [{ value: '3' }] })
    expect(lock.signal.aborted).toBe(false)
  })

  test(`a serializable read from ${what} ends no lease`, async () => {
    const current = await startCluster({ token: 'current', puts: ['a=1', 'a=2'] })
    const stale = await startCluster({ token, puts: ['a=1'] })
    stale.replica.failure = noLeader
    const proxy = await movableProxyTo(current)
    const kv = connectForTest(proxy.url)
    const lease = await kv.lease()

    // The proxy's address now leads to the stale member, which still has the old value.
    proxy.moveTo(stale)
    await expect.poll(async () => kv.get('a', { serializable: true })).toMatchObject({ value: '1' })

    expect(lease.signal.aborted).toBe(false)
  })
}

test('a mirror reports each change that it missed while its member restarted', async () => {
  const node = await startCluster({ token: 'one', puts: ['a=1'] })
  const values: string[] = []
  await connectForTest(node.url).mirror('a', {
    onChange: ({ changes }) => values.push(...changes.map(({ value }) => value)),
  })
  await waitForWatches(node, 1)

  await node.restart()
  for (const value of ['2', '3']) await connectForTest(node.url).put('a', value)

  await expect.poll(() => values).toEqual(['2', '3'])
})

test('a mirror leaves a survivor once another call of its client has reached the new cluster', async () => {
  const old = await startCluster({ token: 'old', puts: ['a=old'] })
  const recovered = await startCluster({ token: 'new', puts: ['a=new'] })
  const kv = connectForTest([old.url, recovered.url])
  const mirror = await kv.mirror('a')
  await waitForWatches(old, 1)

  // The read fails at the old member, and so goes on to the new cluster.
  old.replica.failure = noLeader
  await kv.get('a')

  await expect.poll(() => mirror.get('a')?.value, { timeout: 20_000 }).toBe('new')
})
