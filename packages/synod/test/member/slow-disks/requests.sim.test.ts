import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'
import {
  expectWritesAt,
  hangDisks,
  setSyncTime,
  slowSync,
  writeInBackground,
} from '../../fixtures/member/slow-disks.ts'

// On slow disks, writes take no longer than the syncs explain, and reads do not wait for syncs at all.
//
// A new cluster is already running, and has the leader `leaderId`. `problemsDuring` runs for some election timeouts,
// and returns the problem that each member has reported of itself.
//
// The replicated state is a list of the written values. A write's `outcome` is a number once it has succeeded, and a
// read has its `list` once it was served.

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test('a write that takes longer than the request timeout succeeds if slow disks explain it', () => {
    // The default settings have the same ratio.
    const requestTimeout = 7 * electionTimeout
    const cluster = new HealthCluster(engine, { requestTimeout })
    setSyncTime(cluster, cluster.members, 0.7 * requestTimeout)
    // The members learn from this write how slow the disks are.
    writeInBackground(cluster, cluster.leaderId)
    cluster.run(3 * requestTimeout)

    // The second of these writes must wait for the sync of the first, and then for its own. Each sync takes 0.7 request
    // timeouts, so the two together take longer than one.
    writeInBackground(cluster, cluster.leaderId)
    cluster.run(electionTimeout)
    const second = cluster.startPut(cluster.leaderId, 0)
    const problems = cluster.problemsDuring({ timeouts: (4 * requestTimeout) / electionTimeout })

    expect(second.outcome).toBeTypeOf('number')
    expect(problems).toEqual({})
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test("reads do not wait for the followers' slow syncs", () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    hangDisks(cluster, cluster.followers(), 20 * electionTimeout)
    writeInBackground(cluster, leader)
    cluster.run(5 * electionTimeout)
    const askedAt = cluster.now

    const values = cluster.read(leader)

    // The list has only the write with which the cluster was started.
    expect(values).toEqual([1])
    expect(cluster.now - askedAt).toBeLessThan(electionTimeout / 10)
  })

  // While its real response waits for a slow disk, a follower sends a "sign of life": a report of the heartbeat round
  // that it has received. The leader can confirm a read with that.
  test('a sign of life from an earlier term confirms no read', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.runningMember(cluster.leaderId)
    const [follower = ''] = cluster.followers()
    // The leader is cut off, so only the signs that the test gives it can confirm this read.
    cluster.isolate(cluster.leaderId)
    const read = cluster.startRead(leader.options.self)
    cluster.run(electionTimeout / 5)

    // The sign names a round far beyond the read's, so only its term can make it invalid.
    const lateRound = 1e6
    const sendSign = (term: number): void => {
      leader.engine.receiveSignOfLife?.(follower, term, lateRound)
      leader.afterEngineCall()
      cluster.run(electionTimeout / 5)
    }

    sendSign(leader.status.term - 1)
    expect(read.list).toBeUndefined()

    sendSign(leader.status.term)
    expect(read.list).toBeDefined()
  })

  test('under a steady load, no write takes much more than two slow syncs', () => {
    const cluster = new HealthCluster(engine)
    const durations: number[] = []
    // `slowSync` is three election timeouts. First make sure that a single write succeeds at each member.
    setSyncTime(cluster, cluster.members, slowSync)
    expectWritesAt(cluster, cluster.members)

    // Ten writes arrive during each sync. Each should wait only for the sync in progress, and then for its own.
    for (let i = 0; i < 100; i++) {
      const sentAt = cluster.now
      writeInBackground(cluster, cluster.leaderId, () => void durations.push(cluster.now - sentAt))
      cluster.run(slowSync / 10)
    }
    cluster.run(4 * slowSync)

    expect(durations).toHaveLength(100)
    expect(Math.max(...durations)).toBeLessThan(2.25 * slowSync)
  })
})
