import { expect, test } from 'vitest'
import { applyProposals, applyQuestionAndResponse, startClockedNode } from '../../fixtures/leases/clocked-node.ts'

// The _lessor_ is the part of a member that counts down the leases, and proposes their expiry.
//
// Goal: only the leader's lessor renews a lease or reports its time, and it never renews an overdue lease. Method: one
// member, whose lessor runs its periodic work only at `tickAt(milliseconds)`. The first tick of a test makes it take
// charge of the leases. Setting `now` moves the clock without a tick. `renew` and `remaining` take a lease's ID, and
// return seconds, rounded down. They return undefined if this lessor cannot respond for the lease.

// PBFT reports its view as the term. A Raft leader never has term 0, but here 0 must not be taken for "no leader".
test("the primary of PBFT's first view, which is 0, renews and expires leases", async () => {
  const node = startClockedNode()
  node.replica.term = 0
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  node.now = 4000
  expect(node.lessor.remaining(1n)).toBe(1)
  expect(node.lessor.renew(1n)).toBe(5)

  await node.tickAt(8999)
  expect(node.activeLeases()).toEqual([1n])
  await node.tickAt(9000)
  expect(node.activeLeases()).toEqual([])
})

test("the leader reports a lease's remaining time, and other members ask the leader", async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  node.now = 1500
  expect(node.lessor.remaining(1n)).toBe(3)
  expect(node.lessor.remaining(2n)).toBeUndefined()

  // `ask` sends a question through the log, as a follower does. Here the only member both asks and responds.
  const responses: number[] = []
  node.lessor.ask('leaseAsk', 1n, (seconds) => responses.push(seconds))
  await applyQuestionAndResponse()
  expect(responses).toEqual([3])

  // This member must not respond if another one leads.
  node.replica.leader = 'another'
  expect(node.lessor.remaining(1n)).toBeUndefined()
  const cancel = node.lessor.ask('leaseAsk', 1n, (seconds) => responses.push(seconds))
  await applyQuestionAndResponse()
  cancel()
  expect(responses).toEqual([3])
})

test('a renewed lease has its full TTL again', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  node.now = 4000
  expect(node.lessor.renew(1n)).toBe(5)

  await node.tickAt(8999)
  expect(node.activeLeases()).toEqual([1n])

  await node.tickAt(9000)
  expect(node.activeLeases()).toEqual([])
  expect(node.lessor.renew(1n)).toBeUndefined()
})

test('pitfall G5: an overdue lease is not renewed, even before its expiry commits', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  node.now = 5000
  expect(node.lessor.renew(1n)).toBeUndefined()

  // The expiry is proposed, but not applied yet.
  node.lessor.tick()
  expect(node.activeLeases()).toEqual([1n])
  expect(node.lessor.renew(1n)).toBeUndefined()

  await applyProposals()
  expect(node.activeLeases()).toEqual([])
})

test('a follower asks the leader to renew a lease', async () => {
  const node = startClockedNode()
  await node.tickAt(0)
  await node.grant(1n, { ttlSeconds: 5 })

  // The only member plays both roles: it asks through the log, and responds as the leader.
  node.now = 4000
  const responses: number[] = []
  node.lessor.ask('leaseRenew', 1n, (seconds) => responses.push(seconds))
  await applyQuestionAndResponse()

  expect(responses).toEqual([5])
  expect(node.lessor.remaining(1n)).toBe(5)

  node.replica.leader = 'another'
  expect(node.lessor.renew(1n)).toBeUndefined()
})
