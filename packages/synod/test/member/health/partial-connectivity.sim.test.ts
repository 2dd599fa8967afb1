import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'

// Some followers reach the leader, but not each other. Neither a membership change nor a handover may rely on the links
// that they lack.
//
// A new cluster is already running, and has the leader `leaderId`. `write(id)` writes through a member, and returns a
// number if that succeeds. `healthSeenBy(id)` returns that member's view: the number of further failures that the
// cluster can survive (`tolerance`), and the condition of each unhealthy member. A membership change that succeeds
// returns its log `index`.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('the leader is not removed if the other voters cannot reach each other', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [first = '', second = ''] = cluster.followers()

    cluster.dropMessages({ from: first, to: second })
    cluster.run(7 * electionTimeout)

    // Without the leader, the two followers would be no quorum. Without one of the followers, the rest would be.
    expect(cluster.change(leader, { type: 'remove', id: leader })).toMatchObject({ detail: { code: 'loses-quorum' } })
    expect(cluster.change(leader, { type: 'remove', id: first })).toHaveProperty('index')
    expect(cluster.write(second)).toBeTypeOf('number')
  })

  test('a voter that reaches only the leader is reported as partitioned, and is not chosen as successor', () => {
    const cluster = new HealthCluster(engine, { members: ['a', 'b', 'c', 'd', 'e'] })
    const [first = '', ...others] = cluster.followers()

    for (const id of others) cluster.dropMessages({ from: first, to: id })
    cluster.run(7 * electionTimeout)

    expect(cluster.healthSeenBy(cluster.leaderId)).toEqual({ tolerance: 1, [first]: 'partitioned' })
    expect(others).toContain(cluster.stopLeaderAndGetSuccessor())
  })
})
