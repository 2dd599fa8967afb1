import { describe, expect, test, vi } from 'vitest'
import { Member } from '../../../src/member/index.ts'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'

// Members of an earlier release send no health reports. The others still notice whether such a member is up, and can
// still change the membership. They recognize that release by its handshake, which lacks the field `lastSeen`. So a
// test imitates it by making the method `Member.lastSeen`, which supplies that field, return undefined.
//
// A new cluster is already running, and has the leader `leaderId`. `healthSeenBy(id)` returns that member's view: the
// number of further failures that the cluster can survive (`tolerance`), and the condition of each unhealthy member. A
// membership change that succeeds returns its log `index`.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each(['current', 'earlier'])('a dead member can be removed while another restarts: %s release', (release) => {
    using lastSeen = vi.spyOn(Member.prototype, 'lastSeen')
    if (release === 'earlier') lastSeen.mockReturnValue(undefined)
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [dead = '', restarting = ''] = cluster.followers()

    cluster.run(5 * electionTimeout)
    for (const id of [dead, restarting]) cluster.kill(id)

    // The removal is requested while both followers are down, and needs the restarting one for its quorum. The leader
    // must see that this member is back, even if it sends no health report.
    let outcome: unknown
    cluster.runningMember(leader).change([{ type: 'remove', id: dead }], (result) => (outcome = result))
    cluster.run(electionTimeout / 3)
    cluster.start(restarting)
    cluster.run(20 * electionTimeout, () => outcome !== undefined)

    expect(outcome).toHaveProperty('index')
  })

  test('every member reports a follower of an earlier release that hangs', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [old = '', follower = ''] = cluster.followers()

    // The follower restarts with an earlier release.
    cluster.kill(old)
    cluster.run(electionTimeout)
    cluster.start(old)
    vi.spyOn(cluster.runningMember(old), 'lastSeen').mockReturnValue(undefined)

    const expectViewSoon = (view: object): void => {
      cluster.run(6 * electionTimeout)
      for (const id of [leader, follower]) expect(cluster.healthSeenBy(id)).toEqual(view)
    }

    // Without reports, its condition is unknown, but it counts as up.
    expectViewSoon({ tolerance: 1, [old]: 'unknown' })

    // To its peers, an isolated member looks like one that hangs.
    cluster.isolate(old)
    expectViewSoon({ tolerance: 0, [old]: 'unreachable' })

    cluster.heal()
    expectViewSoon({ tolerance: 1, [old]: 'unknown' })
  })
})
