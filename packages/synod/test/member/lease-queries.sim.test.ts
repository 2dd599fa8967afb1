import { describe, expect, test, vi } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { startLeaseCluster } from '../fixtures/member/lease-cluster.ts'

// A follower renews a lease by sending a _lease query_ straight to the leader. The leader responds only if it is
// _confirmed_, that is, certain that it has not been replaced. There are two proofs: the follower has just completed a
// linearizable read (`followsRead`), or the follower and the leader together are a quorum.
//
// `renew` sends a query from a follower, and returns the responses. Here the leader responds with the lease's ID in
// place of the remaining seconds. A response of undefined means that it has declined. `receivedQueries` lists the
// queries that have passed the leader's checks, and `sendUnchecked` sends one that the follower itself might not.

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
])('%s', (_, engine) => {
  test('the leader of three responds without a read and without writing to the log', () => {
    const { cluster, leader, renew } = startLeaseCluster(engine)
    const { lastIndex } = cluster.runningMember(leader).status

    expect(renew({ lease: 5n, followsRead: false })).toEqual([5])
    expect(renew({ lease: 6n, followsRead: true })).toEqual([6])
    expect(cluster.runningMember(leader).status.lastIndex).toBe(lastIndex)
  })

  test('pitfall G5: two of five members are not a quorum, so a query must follow a read', () => {
    const { receivedQueries, renew, sendUnchecked } = startLeaseCluster(engine, ['a', 'b', 'c', 'd', 'e'])

    // The leader declines such a query, and the follower would not even send it.
    sendUnchecked({ followsRead: false })
    expect(receivedQueries).toEqual([])

    expect(renew({ lease: 5n, followsRead: false })).toBe('not sent')
    expect(renew({ lease: 6n, followsRead: true })).toEqual([6])
  })
})

test('pitfall G5: a deposed leader declines a query from a later term', () => {
  const { cluster, receivedQueries, leader, sendUnchecked } = startLeaseCluster()
  const laterTerm = cluster.runningMember(leader).status.term + 1

  for (const followsRead of [false, true]) sendUnchecked({ followsRead, term: laterTerm })

  expect(receivedQueries).toEqual([])
})

test('pitfall G5: a leader declines while it has not applied a committed entry', () => {
  const { cluster, leader, renew } = startLeaseCluster()
  const member = cluster.runningMember(leader)
  // Both methods always report that more steps remain, so the leader never finishes applying the next entry.
  Object.assign(member.machine, { applyInSteps: () => true, proceed: () => true })
  cluster.put(leader, 1, 100)

  expect(renew({ lease: 5n, followsRead: false })).toEqual([undefined])
  expect(renew({ lease: 6n, followsRead: true })).toEqual([undefined])
})

test('pitfall G5: a member that repairs its journal does not confirm the leader', () => {
  const { cluster, follower, renew } = startLeaseCluster()
  vi.spyOn(cluster.runningMember(follower).status, 'repairing', 'get').mockReturnValue(true)

  expect(renew({ lease: 5n, followsRead: false })).toBe('not sent')
  expect(renew({ lease: 6n, followsRead: true })).toEqual([6])
})

test('with PBFT, no query is sent or accepted', () => {
  const { receivedQueries, renew, sendUnchecked } = startLeaseCluster('pbft')

  expect(renew({ lease: 5n, followsRead: true })).toBe('not sent')

  sendUnchecked({ followsRead: true })
  expect(receivedQueries).toEqual([])
})
