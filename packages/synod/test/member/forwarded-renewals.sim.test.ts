import { describe, expect, test, vi } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import type { NodeId } from '../../src/core/index.ts'
import { startLeaseCluster } from '../fixtures/member/lease-cluster.ts'

// A follower forwards a renewal to the leader. The leader may serve it at once only if it is _confirmed_: certain that
// it has not been replaced, and has applied all that is committed. Otherwise its host must make a read first.

/** The leader notes for each renewal whether it was confirmed, and responds with the lease's ID in place of a TTL. */
function startCluster(engine?: EngineName, nodes?: readonly NodeId[]) {
  const { cluster, follower, leader } = startLeaseCluster(engine, nodes)
  const confirmations: boolean[] = []
  cluster.runningMember(leader).renewalLink.renewer = ({ lease, isConfirmed }, respond) => {
    confirmations.push(isConfirmed)
    respond(Number(lease))
  }

  /** Returns the list to which the responses are added. */
  const forward = (lease: bigint): unknown[] => {
    const responses: unknown[] = []
    cluster.runningMember(follower).renewalLink.forward(lease, {}, (response) => responses.push(response))
    cluster.run(50)
    return responses
  }

  return { cluster, follower, leader, confirmations, forward }
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a follower confirms the leader of three', () => {
    const { confirmations, forward } = startCluster(engine)

    expect(forward(5n)).toEqual([5])
    expect(confirmations).toEqual([true])
  })

  test('pitfall G5: a follower does not confirm the leader of five', () => {
    const { confirmations, forward } = startCluster(engine, ['a', 'b', 'c', 'd', 'e'])

    expect(forward(5n)).toEqual([5])
    expect(confirmations).toEqual([false])
  })
})

test('pitfall G5: a follower in a later term does not confirm the leader', () => {
  const { cluster, follower, leader, confirmations } = startCluster()
  const term = cluster.runningMember(leader).status.term + 1

  const renewal = { type: 'leaseRenewal', term, id: 1, lease: 5n, confirms: true, credentials: {} } as const
  cluster.runningMember(follower).core.transmit(leader, renewal)
  cluster.run(50)

  expect(confirmations).toEqual([false])
})

test('pitfall G5: a follower that repairs its journal does not confirm the leader', () => {
  const { cluster, follower, confirmations, forward } = startCluster()
  vi.spyOn(cluster.runningMember(follower).status, 'repairing', 'get').mockReturnValue(true)

  forward(5n)

  expect(confirmations).toEqual([false])
})

test('pitfall G5: a leader that has not applied a committed entry is not confirmed', () => {
  const { cluster, leader, confirmations, forward } = startCluster()
  // Both methods always report that more steps remain, so the leader never finishes applying the next entry.
  Object.assign(cluster.runningMember(leader).machine, { applyInSteps: () => true, proceed: () => true })
  cluster.put(leader, 1, 100)

  forward(5n)

  expect(confirmations).toEqual([false])
})

test('a renewal without a response times out, or is declined when the leader changes', () => {
  const { cluster, leader, forward } = startCluster()
  cluster.runningMember(leader).renewalLink.renewer = () => {}

  const lost = forward(5n)
  cluster.run(60_000)
  const orphaned = forward(6n)
  cluster.runningMember(leader).transfer()
  cluster.run(100)

  expect(lost).toEqual(['timed-out'])
  expect(orphaned).toEqual(['declined'])
})

test('with PBFT, no renewal is forwarded', () => {
  const { confirmations, forward } = startCluster('pbft')

  expect(forward(5n)).toEqual([])
  expect(confirmations).toEqual([])
})
