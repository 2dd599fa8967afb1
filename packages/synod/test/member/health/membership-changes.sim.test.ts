import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'

// A membership change is accepted only if the new voters have a working quorum.
//
// A new cluster is already running, with three members by default, and has the leader `leaderId`. `healthSeenBy(id)`
// returns that member's view: the number of further failures that the cluster can survive (`tolerance`), and the
// condition of each unhealthy member. `change(id, change)` asks that member for a membership change, and returns its
// log `index` or the error.

const losesQuorum = { name: 'Rejected', detail: { code: 'loses-quorum' } }

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a dead member can be removed while another lags', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [slow = '', dead = ''] = cluster.followers()

    cluster.kill(dead)
    cluster.makeLag(slow)

    expect(cluster.healthSeenBy(leader)).toEqual({ tolerance: 0, [slow]: 'lagging', [dead]: 'unreachable' })
    expect(cluster.change(leader, { type: 'remove', id: dead })).toHaveProperty('index')
  })

  test('a new leader does not count the one that it has replaced', () => {
    const cluster = new HealthCluster(engine)
    const old = cluster.leaderId
    const [first = '', second = ''] = cluster.followers()

    cluster.isolate(old)

    // Without `second`, the two remaining voters would both be needed, but `old` is cut off.
    expect(cluster.change(first, { type: 'remove', id: second })).toMatchObject(losesQuorum)
    expect(cluster.change(first, { type: 'remove', id: old })).toHaveProperty('index')
  })

  test('a learner is not promoted while its disk hangs', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [id = ''] = cluster.followers()
    cluster.change(leader, { type: 'demote', id })
    cluster.run(5 * electionTimeout)

    cluster.node(id).diskStalledUntil = cluster.now + 4 * electionTimeout
    expect(cluster.change(leader, { type: 'promote', id })).toMatchObject({ detail: { code: 'not-caught-up' } })

    cluster.run(5 * electionTimeout)
    expect(cluster.change(leader, { type: 'promote', id })).toHaveProperty('index')
  })
})

test('a PBFT member does not consent to a removal that leaves no healthy quorum', () => {
  const cluster = new HealthCluster('pbft', { members: ['a', 'b', 'c', 'd', 'e'] })

  // Without e, a quorum is three of the four others. But c and d are stopping, which leaves only a and b.
  for (const id of ['c', 'd']) cluster.beginStop(id)

  expect(cluster.change('b', { type: 'remove', id: 'e' })).toMatchObject(losesQuorum)
})
