import { describe, expect, test, vi } from 'vitest'
import { Member } from '../../../src/member/index.ts'
import { electionTimeout, HealthCluster, type Fault } from '../../fixtures/health-cluster.ts'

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

test.each<Fault>([
  { what: 'has died', inflict: (cluster, id) => cluster.kill(id) },
  { what: 'hangs', inflict: (cluster, id) => cluster.isolate(id) },
  { what: 'has a full disk', inflict: (cluster, id) => cluster.fillDisks([id], { writingAt: cluster.leaderId }) },
])('a member of an earlier release sends no reports, and counts until it $what', ({ inflict }) => {
  // A member recognizes an earlier release by a handshake without the field `lastSeen`. Here, all members omit it.
  using lastSeen = vi.spyOn(Member.prototype, 'lastSeen')
  lastSeen.mockReturnValue(undefined)
  const cluster = new HealthCluster('raft')
  const leader = cluster.leaderId
  const [first = '', second = ''] = cluster.followers()

  cluster.run(5 * electionTimeout)
  expect(cluster.healthSeenBy(leader)).toEqual({ tolerance: 1, [first]: 'unknown', [second]: 'unknown' })
  // Without reports, the leader knows only its own lag.
  const { members } = cluster.runningMember(leader).health.view()
  expect(members.filter(({ lag }) => lag !== undefined)).toHaveLength(1)

  // Now `first` no longer counts toward a quorum. So the cluster cannot do without `second`, but can without `first`.
  inflict(cluster, first)
  expect(cluster.change(leader, { type: 'remove', id: second })).toMatchObject(losesQuorum)
  expect(cluster.change(leader, { type: 'remove', id: first })).toHaveProperty('index')
})
