import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { startLeaseCluster } from '../fixtures/member/lease-cluster.ts'

// A follower renews a lease by sending a _lease query_ straight to the leader. The leader responds only if it is
// _confirmed_, that is, certain that it has not been replaced. The proof is that the follower has just completed a
// linearizable read (`followsRead`).
//
// `renew` sends a query from a follower, and returns the responses. Here the leader responds with the lease's ID in
// place of the remaining seconds. A response of undefined means that it has declined. `receivedQueries` lists the
// queries that have passed the leader's checks, and `sendUnchecked` sends one that the follower itself might not.

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
])('%s', (_, engine) => {
  test('the leader responds without writing to the log', () => {
    const { cluster, leader, renew } = startLeaseCluster(engine)
    const { lastIndex } = cluster.runningMember(leader).status

    expect(renew(6n)).toEqual([6])
    expect(cluster.runningMember(leader).status.lastIndex).toBe(lastIndex)
  })
})

test('pitfall G5: a query must follow a read, which a follower of 0.5.0 may skip', () => {
  const { receivedQueries, sendUnchecked } = startLeaseCluster()

  sendUnchecked({ followsRead: false })

  expect(receivedQueries).toEqual([])
})

test('pitfall G5: a deposed leader declines a query from a later term', () => {
  const { cluster, receivedQueries, leader, sendUnchecked } = startLeaseCluster()
  const laterTerm = cluster.runningMember(leader).status.term + 1

  sendUnchecked({ followsRead: true, term: laterTerm })

  expect(receivedQueries).toEqual([])
})

test('pitfall G5: a leader declines while it has not applied a committed entry', () => {
  const { cluster, leader, renew } = startLeaseCluster()
  const member = cluster.runningMember(leader)
  // Both methods always report that more steps remain, so the leader never finishes applying the next entry.
  Object.assign(member.machine, { applyInSteps: () => true, proceed: () => true })
  cluster.put(leader, 1, 100)

  expect(renew(6n)).toEqual([undefined])
})

test('with PBFT, no query is sent or accepted', () => {
  const { receivedQueries, renew, sendUnchecked } = startLeaseCluster('pbft')

  expect(renew(5n)).toBe('not sent')

  sendUnchecked({ followsRead: true })
  expect(receivedQueries).toEqual([])
})
