import { expect, test } from 'vitest'
import { applyProposals, startLinkedNode } from '../../fixtures/leases/linked-node.ts'

// A lease query is a peer message with which a follower asks the leader about a lease, without a log entry. With
// `renews`, it renews the lease. Otherwise it only asks for the remaining time.
//
// Goal: the leader responds to a query only if any later leader would honor the response. Method: a leader that has
// lease 1 with a TTL of 60 seconds. A query can reach it in two ways:
//
// - `node.query` returns the immediate response in seconds, or undefined if the leader declines.
// - `node.link.recorder` writes a renewal to the log first, and passes the response to a callback. It returns false if
//   the leader declines.

test('a leader declines queries until its takeover is applied', async () => {
  const node = await startLinkedNode()
  // The takeover is the log entry with which a new leader takes charge of the leases. The first query proposes it.
  expect(node.query({ renews: true })).toBeUndefined()
  expect(node.query({ renews: false })).toBeUndefined()

  await applyProposals()
  expect(node.query({ renews: true })).toBe(60)
  expect(node.query({ renews: false })).toBe(60)
})

test('pitfall G5: a renewal that must be recorded gets its response once it is', async () => {
  const node = await startLinkedNode()
  // Once the store is upgraded to this release's rules, the leader regularly logs how much time has passed. A later
  // leader subtracts that time from the lease. So a renewal after these ticks must be logged too, or it would be lost.
  await node.apply({ type: 'upgrade' })
  for (const time of [0, 5000, 10_000]) {
    node.now = time
    await node.tick()
  }
  node.now = 15_000
  const responses: number[] = []

  expect(node.query({ renews: true })).toBeUndefined()
  node.link.recorder?.({ lease: 1n, renews: true }, (seconds) => responses.push(seconds))
  expect(responses).toEqual([])

  await applyProposals()
  expect(responses).toEqual([60])
})
