import { expect, test } from 'vitest'
import { startLeaseCluster } from '../fixtures/member/lease-cluster.ts'

// A follower renews a lease by sending a _lease query_ straight to the leader. Each query gets exactly one response,
// which is its own, even if the leader is late or silent.
//
// `renew` sends a query from a follower, and returns the list to which its responses are added. Here the leader
// responds with the lease's ID in place of the remaining seconds. A response of undefined means that it was given up.
//
// `cluster.run` takes milliseconds.

test('a renewal that the leader records first gets one response, after the record', () => {
  // The leader must sometimes write a renewal to its log before it responds. The test holds up that write.
  const { cluster, leader, renew } = startLeaseCluster()
  const { leaseQueries } = cluster.runningMember(leader)
  const waiting: ((seconds: number) => void)[] = []
  // `responder` declines the query, so it goes to `recorder`. That accepts it, and keeps the callback that responds.
  leaseQueries.responder = () => undefined
  leaseQueries.recorder = (_, renewed) => {
    waiting.push(renewed)
    return true
  }

  const responses = renew(5n)
  expect(responses).toEqual([])

  // The write completes, and the lease has 60 seconds left.
  waiting[0]?.(60)
  cluster.run(50)
  expect(responses).toEqual([60])
})

test('a query without a response is given up after the retry interval, or when the leader changes', () => {
  const { cluster, leader, renew } = startLeaseCluster()
  // The leader ignores all queries.
  cluster.runningMember(leader).leaseQueries.handleQuery = () => {}

  // The first query waits longer than the retry interval.
  const lost = renew(5n)
  cluster.run(2000)

  // The second waits only briefly, but the leader hands its leadership over.
  const orphaned = renew(6n)
  cluster.runningMember(leader).transfer()
  cluster.run(100)

  expect(lost).toEqual([undefined])
  expect(orphaned).toEqual([undefined])
})

test('a response to a query from before a restart is not taken for a new one', () => {
  const { cluster, follower, leader, renew } = startLeaseCluster()
  const { leaseQueries } = cluster.runningMember(leader)
  const handle = leaseQueries.handleQuery.bind(leaseQueries)
  const delayed: Parameters<typeof handle>[] = []
  leaseQueries.handleQuery = (...query) => void delayed.push(query)

  // The leader holds back one query from before the follower's restart and one from after it, and then handles both.
  renew(5n)
  cluster.kill(follower)
  cluster.start(follower)
  // A write through the follower waits until it knows the leader again.
  cluster.putsAt(follower, 2, 2)
  const responses = renew(6n)
  expect(delayed).toHaveLength(2)

  for (const query of delayed) {
    handle(...query)
    cluster.run(50)
  }
  // A follower that numbered its queries from the start again would have taken the response for lease 5.
  expect(responses).toEqual([6])
})
