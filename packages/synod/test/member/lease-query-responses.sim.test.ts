import { expect, test } from 'vitest'
import { startLeaseCluster } from '../fixtures/member/lease-cluster.ts'

// A follower renews a lease by sending a _lease query_ straight to the leader. Each query gets exactly one response,
// which is its own, even if the leader is late or silent.
//
// `renew` sends a query from a follower, and returns the list to which its responses are added. Here the leader
// responds with the lease's ID in place of the remaining seconds. A response of undefined means that it was given up.

test('a renewal that the leader records first gets one response, after the record', () => {
  const { cluster, leader, renew } = startLeaseCluster()
  const { leaseQueries } = cluster.present(leader)
  const waiting: ((seconds: number) => void)[] = []
  // A query that `responder` declines goes to `recorder`, which returns true to respond after a log write.
  leaseQueries.responder = () => undefined
  leaseQueries.recorder = (_, renewed) => {
    waiting.push(renewed)
    return true
  }

  const responses = renew({ lease: 5n, followsRead: false })
  expect(responses).toEqual([])

  waiting[0]?.(60)
  cluster.run(50)
  expect(responses).toEqual([60])
})

test('a query without a response is given up after the retry interval, or when the leader changes', () => {
  const { cluster, leader, renew } = startLeaseCluster()
  // The leader ignores all queries.
  cluster.present(leader).leaseQueries.handleQuery = () => {}

  const lost = renew({ lease: 5n, followsRead: false })
  cluster.run(2000)

  const orphaned = renew({ lease: 6n, followsRead: false })
  cluster.present(leader).transfer()
  cluster.run(100)

  expect(lost).toEqual([undefined])
  expect(orphaned).toEqual([undefined])
})

test('a response to a query from before a restart is not taken for a new one', () => {
  const { cluster, follower, leader, renew } = startLeaseCluster()
  const { leaseQueries } = cluster.present(leader)
  const handle = leaseQueries.handleQuery.bind(leaseQueries)
  const delayed: Parameters<typeof handle>[] = []
  leaseQueries.handleQuery = (...query) => void delayed.push(query)

  // The leader holds back one query from before the follower's restart and one from after it, and then handles both.
  renew({ lease: 5n, followsRead: true })
  cluster.kill(follower)
  cluster.start(follower)
  // A write through the follower waits until it knows the leader again.
  cluster.putsAt(follower, 2, 2)
  const responses = renew({ lease: 6n, followsRead: true })
  expect(delayed).toHaveLength(2)

  for (const query of delayed) {
    handle(...query)
    cluster.run(50)
  }
  expect(responses).toEqual([6])
})
