import { expect, test } from 'vitest'
import { startWatchingNode, type WatchingNode } from '../../fixtures/leases/watching-node.ts'

// Goal: in Byzantine mode, view changes (new terms) and restarts neither shorten a lease nor keep it alive. After
// either, the first 2 seconds for which a lease was idle do not count against its TTL. This _grace period_ lets the
// lease's holder find the new leader, which PBFT calls the primary.
//
// Method: one member with a `WatchedLessor`. As a backup (follower), it expires a lease after its TTL and an extra wait
// of one second. `runUntil` advances a fake clock in milliseconds, and ticks the lessor every 500.

test('a new view gives every lease its full TTL again', async () => {
  const node = startWatchingNode()
  await node.grant({ ttlSeconds: 5 })
  await node.runUntil(5500)

  // The next tick, at 6000, notices the new view. From then, the lease has its TTL and the extra wait.
  node.replica.term++

  await node.runUntil(11_500)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(12_000)
  expect(node.leaseCount()).toBe(0)
})

test.each(['leader', 'backup'])('frequent view changes do not keep a lease alive at a %s', async (role) => {
  const node = startWatchingNode()
  if (role === 'leader') node.replica.leader = node.replica.self
  await node.grant({ ttlSeconds: 5 })

  for (let changes = 0; changes < 3; changes++) {
    await node.runUntil(node.now + 2500)
    expect(node.leaseCount()).toBe(1)
    node.replica.term++
  }

  // Only the first change restarts the countdown, at the tick at 3000. After the TTL and the grace period, the lease
  // expires at 10,000, or at 11,000 with a backup's extra wait.
  await node.runUntil(role === 'leader' ? 9500 : 10_500)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(node.now + 500)
  expect(node.leaseCount()).toBe(0)
})

/** Applies two checkpoints, by which the primary reports that lease 1 has had no renewal for `time` milliseconds. */
function reportIdleTime(node: WatchingNode, time: number): void {
  // The checkpoints cover the first grant, and list no lease as renewed. They belong to an upgraded store's format.
  const checkpoint = { type: 'leaseCheckpoint', term: 0, grantedThrough: 1, renewed: [], renewableUntil: 0 } as const
  node.etcd.member.store.apply({ type: 'upgrade' })
  for (const at of [0, time]) node.etcd.member.store.apply({ ...checkpoint, time: at })
}

test('a member that has just started continues from the checkpoints', async () => {
  const node = startWatchingNode()
  node.etcd.member.store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 10 })
  reportIdleTime(node, 8000)

  // 2 seconds remain. With the grace period of 2 seconds and the extra wait, the lease expires at 5000.
  await node.runUntil(0)
  await node.runUntil(4500)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(5000)
  expect(node.leaseCount()).toBe(0)
})

test.each(['leader', 'backup'])("a faulty primary's checkpoint shortens no lease at the next %s", async (role) => {
  const node = startWatchingNode()
  await node.grant({ ttlSeconds: 5 })
  reportIdleTime(node, Number.MAX_SAFE_INTEGER)

  if (role === 'leader') node.replica.leader = node.replica.self
  node.replica.term++

  // The lease gets its full TTL in the new view, although the checkpoint says that it ran out long ago.
  await node.runUntil(5000)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(7000)
  expect(node.leaseCount()).toBe(0)
})
