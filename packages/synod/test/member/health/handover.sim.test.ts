import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster, type Fault } from '../../fixtures/health-cluster.ts'

// A leader that stops, or cannot apply entries, hands its leadership over to a healthy member.
//
// A new cluster is already running, and has the leader `leaderId`. `write(id)` writes through a member, and returns a
// number if that succeeds. `problemsDuring` runs for some election timeouts, and returns the problem that each member
// has reported of itself.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each<Fault>([
    { what: 'has died', inflict: (cluster, id) => cluster.kill(id) },
    { what: 'hangs', inflict: (cluster, id) => cluster.isolate(id) },
    { what: 'is stopping', inflict: (cluster, id) => cluster.beginStop(id) },
    { what: 'lags', inflict: (cluster, id) => cluster.makeLag(id) },
  ])('a stopping leader finds another successor if the first $what', ({ inflict }) => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [first = '', second = ''] = cluster.followers()
    const { term } = cluster.runningMember(leader).status
    cluster.run(electionTimeout)

    inflict(cluster, first)
    cluster.beginStop(leader)
    cluster.run(electionTimeout)

    // The healthy follower leads, and that took only one election.
    expect(cluster.leaderId).toBe(second)
    expect(cluster.runningMember(second).status.term).toBe(term + 1)
  })

  test('a leader whose state machine is blocked hands over', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [follower = ''] = cluster.followers()

    cluster.machineOf(leader).isBlocked = true
    // The leader's machine gets stuck when it applies this write.
    cluster.write(follower)

    expect(cluster.problemsDuring({ timeouts: 6 })).toEqual({ [leader]: 'the state machine is blocked' })
    expect(cluster.followers()).toContain(leader)
  })
})
