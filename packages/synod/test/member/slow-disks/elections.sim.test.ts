import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'
import {
  expectWritesAt,
  hangDisks,
  setSyncTime,
  slowSync,
  termsOf,
  writeInBackground,
} from '../../fixtures/member/slow-disks.ts'

// Members elect a leader although a sync, which each vote needs, takes three election timeouts.
//
// A new cluster is already running, and has the leader `leaderId`.

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test.each(['idle', 'busy'])(
    'members with slow, %s disks replace a leader that crashes, at the first attempt',
    (disks) => {
      const cluster = new HealthCluster(engine)
      const leader = cluster.leaderId
      const followers = cluster.followers()
      const nextTerms = termsOf(cluster, followers).map((term) => term + 1)
      // The members learn from these writes how slow the disks are. Then all syncs get time to finish.
      setSyncTime(cluster, cluster.members, slowSync)
      expectWritesAt(cluster, cluster.members)
      cluster.run(4 * slowSync)
      // A busy disk is still syncing this write when the leader crashes.
      if (disks === 'busy') writeInBackground(cluster, leader)
      cluster.run(electionTimeout / 5)

      cluster.kill(leader)
      cluster.run(10 * slowSync)

      expectWritesAt(cluster, followers)
      // A failed attempt would have used up a term.
      expect(termsOf(cluster, followers)).toEqual(nextTerms)
    },
  )

  test('members with slow disks elect a leader after all of them have restarted', () => {
    const cluster = new HealthCluster(engine)
    setSyncTime(cluster, cluster.members, slowSync)

    for (const id of cluster.members) cluster.kill(id)
    for (const id of cluster.members) cluster.start(id)
    cluster.run(25 * slowSync, () => cluster.leader() !== undefined)

    expect(cluster.leader()).toBeDefined()
    expectWritesAt(cluster, cluster.members)
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('members that support a candidate wait while it stores its term', () => {
    const cluster = new HealthCluster(engine, { members: ['a', 'b', 'c', 'd', 'e'] })
    const followers = cluster.followers()
    const nextTerms = termsOf(cluster, followers).map((term) => term + 1)
    setSyncTime(cluster, cluster.members, slowSync)
    expectWritesAt(cluster, cluster.members)
    cluster.run(4 * slowSync)

    cluster.kill(cluster.leaderId)
    cluster.run(3 * slowSync)

    expect(followers.filter((id) => cluster.runningMember(id).status.leading)).toHaveLength(1)
    expect(termsOf(cluster, followers)).toEqual(nextTerms)
  })

  test('a fast and a slow member elect a leader while the old one is cut off', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const followers = cluster.followers()
    const [, slowFollower = ''] = followers
    setSyncTime(cluster, [slowFollower], slowSync)
    expectWritesAt(cluster, cluster.members)

    cluster.isolate(leader)
    cluster.run(15 * slowSync)

    expect(followers.filter((id) => cluster.runningMember(id).status.leading)).toHaveLength(1)
    expectWritesAt(cluster, followers)
  })

  test('candidates that have split the vote after a stall of the disks seldom split it again', () => {
    // With this latency, half of all elections are split.
    const cluster = new HealthCluster(engine, { members: ['a', 'b', 'c', 'd', 'e'], latency: 40 })

    const attempts = Array.from({ length: 30 }, () => attemptsAfterStall(cluster))

    expect(attempts.filter((count) => count === 2).length).toBeGreaterThan(5)
    expect(attempts.filter((count) => count > 2).length).toBeLessThan(4)
  })
})

/** Stalls all disks, and stops the leader and a follower. Returns how many terms the other three need for an election. */
function attemptsAfterStall(cluster: HealthCluster): number {
  const stall = 5000
  hangDisks(cluster, cluster.members, stall)
  const leader = cluster.leaderId
  const [follower = '', ...survivors] = cluster.followers()
  writeInBackground(cluster, leader)
  cluster.run(stall + electionTimeout)
  const termBefore = Math.max(...termsOf(cluster, survivors))

  // The survivors do not see the leader's connections close, so they do not take turns.
  cluster.isolate(leader)
  for (const id of [follower, leader]) cluster.kill(id)
  cluster.run(60 * stall, () => cluster.leader() !== undefined)
  const termAfter = Math.max(...termsOf(cluster, survivors))

  cluster.heal()
  for (const id of [follower, leader]) cluster.start(id)
  cluster.run(20 * electionTimeout)
  return termAfter - termBefore
}
