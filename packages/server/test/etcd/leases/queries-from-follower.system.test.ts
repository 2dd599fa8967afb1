import { expect, test, vi } from 'vitest'
import { askForTime } from '../../../src/etcd/lease/lease-time.ts'
import { startLinkedNode } from '../../fixtures/leases/linked-node.ts'

// A lease query is a peer message with which a follower asks the leader to renew a lease, without a log entry.
//
// Goal: a member handles queries that are declined, by asking through the log. Method: the
// test plays the leader of one member. It responds to that member's `sentQueries` with a TTL in seconds, or with
// undefined to decline. `node.etcd` has the member's parts, of which the `lessor` manages leases.
//
// `askForTime` asks the leader to renew a lease, after the caller has made a linearizable read.

/** Matches the operation that renews lease 1 through the log. */
const loggedRenewal = expect.objectContaining({ type: 'leaseRenew', id: 1n })

test('a query that fails is repeated through the log', async () => {
  const node = await startLinkedNode()
  node.followLeader()
  const submit = vi.spyOn(node.etcd.member, 'submit')

  const cancel = askForTime(node.etcd, 'leaseRenew', 1n, () => {})
  expect(submit).not.toHaveBeenCalled()

  // The query ends without a result.
  node.sentQueries[0]?.respond(undefined)
  expect(submit).toHaveBeenNthCalledWith(1, loggedRenewal, expect.anything())
  cancel()
})
