import { expect, test, vi } from 'vitest'
import { askForTime } from '../../../src/etcd/lease/lease-time.ts'
import { startLinkedNode } from '../../fixtures/leases/linked-node.ts'

// A lease query is a peer message with which a follower asks the leader to renew a lease, without a log entry.
//
// Goal: a member handles queries that are declined or unsupported, if need be by asking through the log. Method: the
// test plays the leader of one member. It responds to that member's `sentQueries` with a TTL in seconds, or with
// undefined to decline. `node.etcd` has the member's parts, of which the `lessor` manages leases.
//
// `askForTime` asks the leader to renew a lease, after the caller has made a linearizable read. `renewWithoutRead` is a
// shortcut that skips the read. It reports the TTLs of all its leases, or undefined if the read is needed after all.

test.each([
  { responseForLease2: 30, outcome: [60, 30] },
  { responseForLease2: undefined, outcome: undefined },
])('renewals without a read succeed only together: $outcome', async ({ responseForLease2, outcome }) => {
  const node = await startLinkedNode()
  const outcomes: (readonly number[] | undefined)[] = []
  node.etcd.lessor.renewWithoutRead([1n, 2n], (seconds) => outcomes.push(seconds))

  // The member has sent one query for each lease. The responses arrive in reverse order.
  const [forLease1, forLease2] = node.sentQueries
  forLease2?.respond(responseForLease2)
  forLease1?.respond(60)

  expect(outcomes).toEqual([outcome])
})

/** Matches the operation that renews lease 1 through the log. */
const loggedRenewal = expect.objectContaining({ type: 'leaseRenew', id: 1n })

test('a query that fails is repeated through the log', async () => {
  const node = await startLinkedNode()
  node.followLeader({ features: ['lease-queries'] })
  const submit = vi.spyOn(node.etcd.member, 'submit')

  const cancel = askForTime(node.etcd, 'leaseRenew', 1n, () => {})
  expect(submit).not.toHaveBeenCalled()

  // The query ends without a result.
  node.sentQueries[0]?.respond(undefined)
  expect(submit).toHaveBeenNthCalledWith(1, loggedRenewal, expect.anything())
  cancel()
})

test('a leader of an earlier release is asked through the log', async () => {
  const node = await startLinkedNode()
  // This leader lacks the feature 'lease-queries'.
  node.followLeader({ features: ['users'] })
  const submit = vi.spyOn(node.etcd.member, 'submit')

  const cancel = askForTime(node.etcd, 'leaseRenew', 1n, () => {})
  cancel()

  expect(node.sentQueries).toEqual([])
  expect(submit).toHaveBeenNthCalledWith(1, loggedRenewal, expect.anything())
})
