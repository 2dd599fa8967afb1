import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'
import { expectWritesAt, setSyncTime, slowSync, termsOf, writeInBackground } from '../../fixtures/member/slow-disks.ts'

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
})
