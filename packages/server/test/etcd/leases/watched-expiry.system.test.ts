import { expect, test } from 'vitest'
import { startWatchingNode } from '../../fixtures/leases/watching-node.ts'
import { noLeader } from '../../fixtures/one-node.ts'

// Goal: a Byzantine leader cannot keep a lease from expiring. In Byzantine mode, every member has a `WatchedLessor`,
// which expires a lease that the leader has not expired one second after its TTL. A new leader claims the leases for
// its term with a `leaseLead` entry.
//
// Method: one backup (follower) whose leader does nothing. `runUntil` advances a fake clock in milliseconds, and ticks
// the lessor every 500. So a lease of 5 seconds expires at 6000. `propose` only submits an operation, and `runUntil(0)`
// lets it be applied without advancing the clock. `grant` does both for one lease.

test('a lease that the leader does not expire is expired by another member', async () => {
  const node = startWatchingNode()
  node.propose({ type: 'leaseGrant', id: 1n, ttlSeconds: 5 })
  // The faulty member has claimed the highest possible term.
  node.propose({ type: 'leaseLead', term: Number.MAX_SAFE_INTEGER })

  await node.runUntil(0)
  await node.runUntil(5900)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(6000)
  expect(node.leaseCount()).toBe(0)
})

test('leases that are overdue together expire in batches, so that clients are served too', async () => {
  const node = startWatchingNode()
  for (let id = 1n; id <= 1200n; id++) node.propose({ type: 'leaseGrant', id, ttlSeconds: 5 })
  await node.runUntil(0)

  await node.runUntil(6000)
  // A batch has 1,000 leases.
  expect(node.leaseCount()).toBe(200)

  await node.runUntil(6500)
  expect(node.leaseCount()).toBe(0)
})

test.each(['leader', 'backup'])('the time without a quorum does not count at a %s', async (role) => {
  const node = startWatchingNode()
  if (role === 'leader') node.replica.leader = node.replica.self
  await node.grant({ ttlSeconds: 5 })

  // The lessor's clock stops soon after the outage begins. The rest of the TTL runs once the outage is over.
  node.replica.failure = noLeader
  await node.runUntil(20_000)
  node.replica.failure = undefined

  await node.runUntil(22_000)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(26_000)
  expect(node.leaseCount()).toBe(0)
})

test('a long lease costs an idle cluster few writes, and expires on time', async () => {
  const node = startWatchingNode()
  await node.grant({ ttlSeconds: 120 })

  await node.runUntil(120_500)
  expect(node.leaseCount()).toBe(1)
  // An idle member makes empty writes, to check that the cluster still has a quorum. The log's index counts them.
  expect(node.replica.index).toBeLessThan(20)

  await node.runUntil(121_000)
  expect(node.leaseCount()).toBe(0)
})

test.each([1e12, Number.MAX_SAFE_INTEGER])('a false lease time of %d does not shorten later leases', async (time) => {
  const node = startWatchingNode()
  node.propose({ type: 'upgrade' })
  node.replica.leader = node.replica.self
  await node.runUntil(1000)
  const { leases } = node.etcd.member.store

  // A faulty backup advances the lease clock in the name of the leader, whose later checkpoints cover a new lease.
  node.propose({ type: 'leaseCheckpoint', term: leases.term, time, grantedThrough: 0, renewed: [], renewableUntil: 0 })
  await node.grant({ ttlSeconds: 30 })
  await node.runUntil(5000)
  expect(leases.get(1n)?.renewedBy).toBeDefined()

  // A member that restarts knows only from the checkpoints how long the lease has been idle.
  node.restart()
  await node.runUntil(25_000)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(40_000)
  expect(node.leaseCount()).toBe(0)
})
