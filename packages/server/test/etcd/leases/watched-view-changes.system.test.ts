import { expect, test } from 'vitest'
import { startWatchingNode, type WatchingNode } from '../../fixtures/leases/watching-node.ts'

// Goal: in Byzantine mode, view changes (new terms) and restarts neither shorten a lease nor keep it alive. Method: one
// member, which is a backup (follower) unless a test makes it the leader (primary). `runUntil` advances a fake clock in
// milliseconds. The member looks for expired leases at a tick every 500 ms.
//
// Two times can be added to a lease's TTL:
//
// - The _extra wait_ of 1 second. A backup gives the leader this long to expire the lease, before it does so itself.
// - The _grace period_ of up to 2 seconds, in which a lease's holder can find the new leader. After a view change or a
//   restart, that much of the time since the lease's last renewal is forgiven.

test('a new view gives every lease its full TTL again', async () => {
  const node = startWatchingNode()
  await node.grant({ ttlSeconds: 5 })
  await node.runUntil(5500)

  // The next tick, at 6000, notices the new view. With the TTL and the extra wait, the lease then expires at 12,000.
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

  // Only the first change restarts the countdown, at the tick at 3000. The later ones together add one grace period. So
  // the lease expires at 3000 + 5000 + 2000 = 10,000, or at 11,000 with a backup's extra wait.
  await node.runUntil(role === 'leader' ? 9500 : 10_500)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(node.now + 500)
  expect(node.leaseCount()).toBe(0)
})

/** Applies two checkpoints, by which the primary reports that lease 1 has had no renewal for `time` milliseconds. */
function reportIdleTime(node: WatchingNode, time: number): void {
  // A checkpoint is a log entry that reports the primary's clock. These cover the first grant, and list no lease as
  // renewed, so the lease was idle from the first to the second. Only an upgraded store has checkpoints.
  const checkpoint = { type: 'leaseCheckpoint', term: 0, grantedThrough: 1, renewed: [], renewableUntil: 0 } as const
  node.etcd.member.store.apply({ type: 'upgrade' })
  for (const at of [0, time]) node.etcd.member.store.apply({ ...checkpoint, time: at })
}

test('a member that has just started continues from the checkpoints', async () => {
  const node = startWatchingNode()
  node.etcd.member.store.apply({ type: 'leaseGrant', id: 1n, ttlSeconds: 10 })
  reportIdleTime(node, 8000)

  // Of the 10 seconds, 2 remain. With the grace period of 2 seconds and the extra wait, the lease expires at 5000.
  await node.runUntil(0)
  await node.runUntil(4500)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(5000)
  expect(node.leaseCount()).toBe(0)
})

test.each(['leader', 'backup'])("a faulty primary's checkpoint shortens no lease at the next %s", async (role) => {
  const node = startWatchingNode()
  await node.grant({ ttlSeconds: 5 })
  // A member ignores a time that no correct primary could reach, so the lie is only a day.
  reportIdleTime(node, 86_400_000)

  if (role === 'leader') node.replica.leader = node.replica.self
  node.replica.term++

  // The lease gets its full TTL in the new view, although the checkpoint says that it ran out long ago.
  await node.runUntil(5000)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(7000)
  expect(node.leaseCount()).toBe(0)
})
