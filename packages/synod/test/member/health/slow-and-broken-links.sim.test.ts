import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'

// The health that a member reports takes account of broken links between members, and is not affected by slow ones.
//
// A new cluster is already running, and has the leader `leaderId`. `write(id)` writes through a member, and returns a
// number if that succeeds. `healthSeenBy(id)` returns that member's view: the number of further failures that the
// cluster can survive (`tolerance`), and the condition of each unhealthy member.

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test('nothing is reported if a round trip takes a third of the election timeout', () => {
    // The latency is for one direction.
    const cluster = new HealthCluster(engine, { latency: electionTimeout / 6 })
    cluster.run(2 * electionTimeout)

    for (let i = 0; i < 15; i++) {
      cluster.write('a')
      for (const id of cluster.members) expect(cluster.healthSeenBy(id)).toEqual({ tolerance: 1 })
    }
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('members that are cut off from a working leader tolerate no failure', () => {
    const cluster = new HealthCluster(engine, { members: ['a', 'b', 'c', 'd', 'e'] })
    const leader = cluster.leaderId
    const cutOff = cluster.followers().slice(0, 2)

    for (const id of cutOff) {
      cluster.dropMessages({ from: id, to: leader })
      cluster.dropMessages({ from: leader, to: id })
    }
    cluster.run(8 * electionTimeout)
    expect(cluster.write(leader)).toBeTypeOf('number')
    for (const id of cutOff) expect(cluster.healthSeenBy(id)).toEqual({ tolerance: 0, [leader]: 'unreachable' })

    cluster.heal()
    cluster.run(5 * electionTimeout)
    for (const id of cutOff) expect(cluster.healthSeenBy(id)).toEqual({ tolerance: 2 })
  })

  test('two followers that cannot reach each other count as one', () => {
    const cluster = new HealthCluster(engine)
    const [first = '', second = ''] = cluster.followers()

    cluster.dropMessages({ from: first, to: second })
    cluster.run(7 * electionTimeout)
    // Both followers still reach the leader. But if it failed, they could not elect another, so the tolerance is 0. The
    // leader counts the first follower as healthy, and reports the second.
    expect(cluster.healthSeenBy(cluster.leaderId)).toEqual({ tolerance: 0, [second]: 'partitioned' })

    cluster.heal()
    cluster.run(3 * electionTimeout)
    expect(cluster.healthSeenBy(cluster.leaderId)).toEqual({ tolerance: 1 })
  })
})
