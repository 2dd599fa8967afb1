import { present } from 'synod/internal/core'
import { expect, test, vi } from 'vitest'
import { applyProposals, applyQuestionAndResponse, startClockedNode } from '../../fixtures/leases/clocked-node.ts'
import { noLeader } from '../../fixtures/one-node.ts'

// The _lessor_ is the part of a member that renews and expires leases. A new leader's lessor may act only after it has
// _taken over_ the leases with a log entry, which restarts their timers.
//
// Each test has one member, whose leader and term are set by hand in `node.replica`. Its lessor does its periodic work
// only at `tickAt(milliseconds)`, and so takes over at the first tick of a term. `renew` and `remaining` return the
// lease's seconds, or undefined if the lessor cannot respond for it.

test('a new leader takes over the leases before it renews any', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  // The lease is overdue, but its expiry was never proposed. The takeover in the new term gives it its full TTL again.
  node.replica.term = 7
  await node.tickAt(6000)

  expect(node.lessor.renew(1n)).toBe(5)
})

test("pitfall G5: a new leader renews nothing while its predecessor's expiry can still take effect", async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  // The old leader's expiry is submitted, but not applied yet, when the term changes.
  // `grantedAt` is the number of the lease's grant, which tells it from a later lease with the same ID.
  const grantedAt = node.etcd.member.store.leases.lastGrantedAt
  node.propose({ type: 'leaseExpire', id: 1n, grantedAt, term: node.replica.term })
  node.replica.term = 7

  expect(node.lessor.renew(1n)).toBeUndefined()
  expect(node.lessor.remaining(1n)).toBeUndefined()

  await applyProposals()
  expect(node.activeLeases()).toEqual([])
})

test('a leader that learns late that its takeover failed does not restart the timers', async () => {
  const node = startClockedNode()
  await node.grant(1n, { ttlSeconds: 5 })
  const submit = vi.spyOn(node.etcd.member, 'submit')

  // The first tick proposes the takeover (`leaseLead`), which is applied. Keep that proposal's callbacks.
  await node.tickAt(0)
  const [, takeoverCallbacks] = present(submit.mock.calls[0], 'the first tick proposes the takeover')

  // The lease becomes overdue, and the lessor proposes its expiry.
  node.now = 5000
  node.lessor.tick()

  // Only now is the takeover reported as failed, although it has taken effect.
  takeoverCallbacks.failed(noLeader)

  expect(node.lessor.renew(1n)).toBeUndefined()
  // There is no second takeover, which would have restarted the timers.
  expect(submit.mock.calls.map(([{ type }]) => type)).toEqual(['leaseLead', 'leaseExpire'])
})

// "Pitfall own" marks a past bug of Synod itself. The numbered pitfalls are listed in verify/pitfalls.md.
test('pitfall own: a new leader does not respond to logged requests for earlier leaders', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })
  node.replica.term = 3

  // As after a restart, the member leads a new term, and applies requests from before its takeover. `ask` logs a request
  // for the lease's remaining time, as a follower would. A leader responds with another log entry.
  const indexBefore = node.replica.index
  for (let i = 0; i < 50; i++) node.lessor.ask('leaseAsk', 1n, () => {})
  // Wait twice: once for the requests, and once for a response, if the lessor wrongly gives one.
  await applyProposals()
  await applyProposals()
  // The requests share one log entry, and no response follows it.
  expect(node.replica.index).toBe(indexBefore + 1)

  // After its own takeover, it does respond.
  await node.tickAt(500)
  const responses: number[] = []
  node.lessor.ask('leaseAsk', 1n, (seconds) => responses.push(seconds))
  await applyQuestionAndResponse()
  expect(responses).toEqual([5])
})

test('pitfall G5: a new leader gives every lease its full TTL again', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  node.replica.leader = 'another'
  await node.tickAt(4000)

  node.replica.leader = node.replica.self
  node.replica.term = 7
  await node.tickAt(6000)

  // The five seconds count from the takeover at 6000.
  await node.tickAt(10_999)
  expect(node.activeLeases()).toEqual([1n])
  await node.tickAt(11_000)
  expect(node.activeLeases()).toEqual([])
})

test('a leader that could not take over retries before it expires any lease', async () => {
  const node = startClockedNode()
  await node.grant(1n, { ttlSeconds: 5 })

  node.replica.failure = noLeader
  await node.tickAt(0)
  node.replica.failure = undefined

  // This tick only repeats the takeover, which the store records with its term. The lease's timer starts then.
  await node.tickAt(5000)
  expect(node.activeLeases()).toEqual([1n])
  expect(node.etcd.member.store.leases.term).toBe(node.replica.term)

  await node.tickAt(10_000)
  expect(node.activeLeases()).toEqual([])
})
