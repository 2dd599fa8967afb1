import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'

// A new cluster is already running, and has the leader `leaderId`. A successful change returns its `index`.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a dead member can be removed while another restarts', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [dead = '', restarting = ''] = cluster.followers()

    cluster.run(5 * electionTimeout)
    for (const id of [dead, restarting]) cluster.kill(id)

    // The removal is requested while both followers are down, and needs the restarting one for its quorum. The leader
    // must see that this member is back.
    let outcome: unknown
    cluster.runningMember(leader).change([{ type: 'remove', id: dead }], (result) => (outcome = result))
    cluster.run(electionTimeout / 3)
    cluster.start(restarting)
    cluster.run(20 * electionTimeout, () => outcome !== undefined)

    expect(outcome).toHaveProperty('index')
  })
})
