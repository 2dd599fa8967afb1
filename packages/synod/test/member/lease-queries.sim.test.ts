import { describe, expect, test, vi } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { MemberWithLeases } from '../../src/assembly/index.ts'
import { present, type NodeId } from '../../src/core/index.ts'
import type { LeaseQuery } from '../../src/store/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// A follower renews a lease by sending a _lease query_ straight to the leader, which normally responds with the
// remaining seconds. The leader must be _confirmed_, that is, certain that it has not been replaced. There are two
// proofs: the follower has just completed a linearizable read, or the follower and the leader together are a quorum.
//
// Goal: only a confirmed leader responds to a lease query, and the response reaches only that query.
// Method: whole members in the simulator. Each responds with the lease's ID in place of the seconds, so that responses
// can be told apart. A response of undefined means that the query was declined or given up.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `present(id)`
// returns a running member.

/** Values for a query's `followsRead`, which says whether a linearizable read has preceded it. */
const afterRead = true
const withoutRead = false

function started(engine: EngineName = 'raft', nodes?: readonly NodeId[]) {
  const cluster = new TallyCluster({ engine, nodes, options: { retry: 1000 } }, (given) => new MemberWithLeases(given))
  cluster.startAll()
  cluster.puts(1, 1)
  // The members publish their metadata.
  cluster.run(1500)

  const receivedQueries: LeaseQuery[] = []
  for (const id of cluster.members)
    cluster.present(id).leaseQueries.responder = (query) => {
      receivedQueries.push(query)
      return Number(query.lease)
    }

  const [follower = ''] = cluster.followers()
  const leader = present(cluster.leader(), 'a leader')

  /**
   * Renews a lease from the follower. Returns the list to which the responses are added, or undefined if the query was
   * not sent.
   */
  const renew = (lease: bigint, followsRead: boolean): (number | undefined)[] | undefined => {
    const responses: (number | undefined)[] = []
    const { leaseQueries } = cluster.present(follower)
    const isSent = leaseQueries.send({ lease, renews: true, followsRead }, (seconds) => responses.push(seconds))
    cluster.run(50)
    return isSent ? responses : undefined
  }

  /** Sends a query without the sender's own checks. */
  const transmit = (followsRead: boolean, term = cluster.present(leader).status.term): void => {
    const query = { lease: 1n, renews: true, followsRead }
    cluster.present(follower).core.transmit(leader, { type: 'leaseQuery', term, id: 1, query })
    cluster.run(50)
  }

  return { cluster, receivedQueries, follower, leader, renew, transmit }
}

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
])('%s', (_, engine) => {
  test('the leader of three responds without a read and without writing to the log', () => {
    const { cluster, leader, renew } = started(engine)
    const { lastIndex } = cluster.present(leader).status

    expect(renew(5n, withoutRead)).toEqual([5])
    expect(renew(6n, afterRead)).toEqual([6])
    expect(cluster.present(leader).status.lastIndex).toBe(lastIndex)
  })

  test('pitfall G5: two of five members are not a quorum, so a query must follow a read', () => {
    const { receivedQueries, renew, transmit } = started(engine, ['a', 'b', 'c', 'd', 'e'])

    // The leader declines such a query, and the follower would not even send it.
    transmit(withoutRead)
    expect(receivedQueries).toEqual([])

    expect(renew(5n, withoutRead)).toBeUndefined()
    expect(renew(6n, afterRead)).toEqual([6])
  })
})

test('pitfall G5: a deposed leader declines a query from a later term', () => {
  const { cluster, receivedQueries, leader, transmit } = started()

  for (const followsRead of [withoutRead, afterRead]) transmit(followsRead, cluster.present(leader).status.term + 1)

  expect(receivedQueries).toEqual([])
})

test('pitfall G5: a leader declines while it has not applied a committed entry', () => {
  const { cluster, leader, renew } = started()
  const member = cluster.present(leader)
  // Both methods always report that more steps remain, so the leader never finishes applying the next entry.
  Object.assign(member.machine, { applyInSteps: () => true, proceed: () => true })
  cluster.put(leader, 1, 100)

  expect(renew(5n, withoutRead)).toEqual([undefined])
  expect(renew(6n, afterRead)).toEqual([undefined])
})

test('pitfall G5: a member that repairs its journal does not confirm the leader', () => {
  const { cluster, follower, renew } = started()
  vi.spyOn(cluster.present(follower).status, 'repairing', 'get').mockReturnValue(true)

  expect(renew(5n, withoutRead)).toBeUndefined()
  expect(renew(6n, afterRead)).toEqual([6])
})

test('a renewal that the leader records first gets one response, after the record', () => {
  const { cluster, leader, renew } = started()
  const { leaseQueries } = cluster.present(leader)
  const waiting: ((seconds: number) => void)[] = []
  // A query that `responder` declines goes to `recorder`, which returns true to respond after a log write.
  leaseQueries.responder = () => undefined
  leaseQueries.recorder = (_, renewed) => {
    waiting.push(renewed)
    return true
  }

  const responses = renew(5n, withoutRead)
  expect(responses).toEqual([])

  waiting[0]?.(60)
  cluster.run(50)
  expect(responses).toEqual([60])
})

test('a query without a response is given up after the retry interval, or when the leader changes', () => {
  const { cluster, leader, renew } = started()
  cluster.present(leader).leaseQueries.handleQuery = () => {}

  const lost = renew(5n, withoutRead)
  cluster.run(2000)

  const orphaned = renew(6n, withoutRead)
  cluster.present(leader).transfer()
  cluster.run(100)

  expect(lost).toEqual([undefined])
  expect(orphaned).toEqual([undefined])
})

test('a response to a query from before a restart is not taken for a new one', () => {
  const { cluster, follower, leader, renew } = started()
  const { leaseQueries } = cluster.present(leader)
  const handle = leaseQueries.handleQuery.bind(leaseQueries)
  const delayed: Parameters<typeof handle>[] = []
  leaseQueries.handleQuery = (...query) => void delayed.push(query)

  // The leader holds back one query from before the follower's restart and one from after it, and then handles both.
  renew(5n, afterRead)
  cluster.kill(follower)
  cluster.start(follower)
  // A write through the follower waits until it knows the leader again.
  cluster.puts(2, 2, () => follower)
  const responses = renew(6n, afterRead)
  expect(delayed).toHaveLength(2)

  for (const query of delayed) {
    handle(...query)
    cluster.run(50)
  }
  expect(responses).toEqual([6])
})

test('with PBFT, no query is sent or accepted', () => {
  const { receivedQueries, renew, transmit } = started('pbft')

  expect(renew(5n, afterRead)).toBeUndefined()

  transmit(afterRead)
  expect(receivedQueries).toEqual([])
})
