import { expect, test, vi } from 'vitest'
import { applyProposals, startLinkedNode } from '../../fixtures/leases/linked-node.ts'

// A lease query is a peer message with which a follower asks the leader to renew a lease, or for its remaining time,
// without a log entry. Its `followsRead` says that the sender has made a linearizable read before it.
//
// Goal: the leader responds to a query only if any later leader would honor the response. Method: a leader that has
// lease 1 with a TTL of 60 seconds. `query` returns its immediate response in seconds, or undefined if it declines.
// `link.recorder` serves the renewals that must be written to the log first.

test('a leader declines queries until its takeover is applied', async () => {
  const node = await startLinkedNode()
  // The takeover is the log entry with which a new leader takes charge of the leases. The first query proposes it.
  expect(node.query({ renews: true })).toBeUndefined()
  expect(node.query({ renews: false })).toBeUndefined()

  await applyProposals()
  expect(node.query({ renews: true })).toBe(60)
  expect(node.query({ renews: false })).toBe(60)
})

test('with authentication, a query must follow a read', async () => {
  const node = await startLinkedNode()
  // Take over the leases.
  await node.tick()
  expect(node.query({ renews: true, followsRead: false })).toBe(60)

  vi.spyOn(node.etcd.member.store.users, 'enabled', 'get').mockReturnValue(true)
  expect(node.query({ renews: true, followsRead: false })).toBeUndefined()
  expect(node.query({ renews: true, followsRead: true })).toBe(60)

  // Without a read, the member also refuses to record a renewal, and to send a query of its own.
  expect(node.link.recorder?.({ lease: 1n, renews: true, followsRead: false }, () => {})).toBe(false)
  expect(node.etcd.lessor.renewWithoutRead([1n], () => {})).toBe(false)
})

test('pitfall G5: a renewal that must be recorded gets its response once it is', async () => {
  const node = await startLinkedNode()
  // Once the store is upgraded, the leader regularly logs how much time has passed. A later leader would take the lease
  // for idle during that time, so a renewal after these ticks must be logged too.
  await node.apply({ type: 'upgrade' })
  for (const time of [0, 5000, 10_000]) {
    node.now = time
    await node.tick()
  }
  node.now = 15_000
  const responses: number[] = []

  expect(node.query({ renews: true })).toBeUndefined()
  node.link.recorder?.({ lease: 1n, renews: true, followsRead: false }, (seconds) => responses.push(seconds))
  expect(responses).toEqual([])

  await applyProposals()
  expect(responses).toEqual([60])
})
