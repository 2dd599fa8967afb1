import type { Operation } from 'synod/internal/store'
import { expect, test, vi } from 'vitest'
import { ignoredOutcome, startWatchingNode } from '../../fixtures/leases/watching-node.ts'

// Goal: in Byzantine mode, the order of the log decides between a lease's renewal and its expiry. Every member has a
// `WatchedLessor`, which expires a lease one second after its TTL. So that all members see a renewal, it is logged as a
// `leaseRegrant`. A new leader claims the leases for its term with a `leaseLead`.
//
// Method: one backup (follower) whose leader does nothing. `runUntil` advances a fake clock in milliseconds, and ticks
// the lessor every 500. So a lease of 5 seconds expires at 6000. `propose` only submits an operation. The next
// `runUntil` applies it, even if no time passes. `grant` does both, for lease 1.

test('a renewal that is still in flight when the lease becomes overdue saves the lease', async () => {
  const node = startWatchingNode()
  node.propose({ type: 'leaseGrant', id: 1n, ttlSeconds: 5 })
  await node.runUntil(0)
  await node.runUntil(5900)

  // The renewal is submitted, but not yet applied, when the tick at 6000 finds the lease overdue.
  node.now = 6000
  node.propose({ type: 'leaseRegrant', id: 1n })
  await node.runUntil(6000)

  // The renewal is first in the log, so the expiry has no effect, and the lease lasts for another 6 seconds.
  await node.runUntil(11_900)
  expect(node.leaseCount()).toBe(1)

  await node.runUntil(12_000)
  expect(node.leaseCount()).toBe(0)
})

test('leases are renewed although a faulty member has claimed them for a far later term', async () => {
  const node = startWatchingNode()
  node.propose({ type: 'leaseLead', term: 2 ** 40 })
  node.propose({ type: 'leaseGrant', id: 1n, ttlSeconds: 5 })
  await node.runUntil(0)
  await node.runUntil(3500)

  // `leaseRenew` renews the lease, and `leaseAsk` only queries it. Both respond with the seconds that remain.
  const responses: number[] = []
  node.lessor.ask('leaseRenew', 1n, (seconds) => responses.push(seconds))
  await node.runUntil(4500)
  node.lessor.ask('leaseAsk', 1n, (seconds) => responses.push(seconds))
  await node.runUntil(5000)

  // The renewal returns the full TTL, and a second later 4 seconds remain.
  expect(responses).toEqual([5, 4])
})

test.each<{ what: string; other: Operation }>([
  { what: 'a renewal', other: { type: 'leaseRegrant', id: 1n } },
  { what: 'a new leader that takes over', other: { type: 'leaseLead', term: 3 } },
])('$what just before the expiry commits saves the lease', async ({ other }) => {
  const node = startWatchingNode()
  await node.grant({ ttlSeconds: 5 })

  // Slip the other operation into the log just before the expiry.
  const submit = node.etcd.member.submit.bind(node.etcd.member)
  const spy = vi.spyOn(node.etcd.member, 'submit').mockImplementation((operation, context) => {
    if (operation.type === 'leaseExpire') submit(other, ignoredOutcome)
    submit(operation, context)
  })

  await node.runUntil(6000)
  expect(spy.mock.calls.map(([{ type }]) => type)).toContain('leaseExpire')
  expect(node.leaseCount()).toBe(1)
})

test('a renewal that commits after the expiry reports the lease as lost', async () => {
  const node = startWatchingNode()
  await node.grant({ ttlSeconds: 5 })
  const responses: number[] = []

  // A revocation ends the lease, as an expiry would.
  node.propose({ type: 'leaseRevoke', id: 1n })
  node.lessor.ask('leaseRenew', 1n, (seconds) => responses.push(seconds))
  await node.runUntil(500)

  const lostLease = -1
  expect(responses).toEqual([lostLease])
})
