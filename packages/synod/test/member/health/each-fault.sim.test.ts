import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster, type Fault } from '../../fixtures/health-cluster.ts'

// Whatever is wrong with a member, all others report it, and no membership change relies on that member. A cluster has
// three members, or four with PBFT, so it tolerates one failure.
//
// A new cluster is already running, and has the leader `leaderId`. `write(id)` writes through a member, and returns a
// number if that succeeds. `healthSeenBy(id)` returns that member's view: the number of further failures that the
// cluster can survive (`tolerance`), and the condition of each unhealthy member. A membership change that succeeds
// returns its log `index`.

/** `condition` is what the other members then report about the faulty one. */
const faults: (Fault & { condition: string })[] = [
  { what: 'has died', condition: 'unreachable', inflict: (cluster, id) => cluster.kill(id) },
  { what: 'hangs', condition: 'unreachable', inflict: (cluster, id) => cluster.isolate(id) },
  {
    what: 'cannot send',
    condition: 'unreachable',
    inflict: (cluster, id) => {
      for (const to of cluster.members) cluster.dropMessages({ from: id, to })
    },
  },
  {
    what: 'cannot receive',
    condition: 'unreachable',
    inflict: (cluster, id) => {
      for (const from of cluster.members) cluster.dropMessages({ from, to: id })
    },
  },
  { what: 'is stopping', condition: 'stopping', inflict: (cluster, id) => cluster.beginStop(id) },
  {
    what: 'has a full disk',
    condition: 'disk-full',
    inflict: (cluster, id) => cluster.fillDisks([id], { writingAt: cluster.leaderId }),
  },
  {
    what: 'has a hanging disk',
    condition: 'disk-stalled',
    inflict: (cluster, id) => {
      const longAfterTheTest = 1e9
      cluster.node(id).diskStalledUntil = longAfterTheTest
    },
  },
  { what: 'lags', condition: 'lagging', inflict: (cluster, id) => cluster.makeLag(id) },
  {
    what: 'has diverged',
    condition: 'diverged',
    inflict: (cluster, id) => {
      cluster.runningMember(id).core.hooks.isDiverged = () => true
    },
  },
]

const losesQuorum = { name: 'Rejected', detail: { code: 'loses-quorum' } }

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test.each(faults)('every member reports one that $what, and tolerates no failure', ({ condition, inflict }) => {
    const cluster = new HealthCluster(engine)
    const [faulty = ''] = cluster.followers()
    const others = cluster.members.filter((id) => id !== faulty)
    cluster.run(electionTimeout)
    for (const id of cluster.members) expect(cluster.healthSeenBy(id)).toEqual({ tolerance: 1 })

    inflict(cluster, faulty)
    cluster.write(cluster.leaderId)
    cluster.run(5 * electionTimeout)

    for (const id of others) expect(cluster.healthSeenBy(id)).toEqual({ tolerance: 0, [faulty]: condition })
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each(faults)('right after a member $what, only that member can be removed', ({ inflict }) => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [faulty = '', healthy = ''] = cluster.followers()
    cluster.run(electionTimeout)

    inflict(cluster, faulty)

    expect(cluster.change(leader, { type: 'remove', id: healthy })).toMatchObject(losesQuorum)
    expect(cluster.change(healthy, { type: 'demote', id: leader })).toMatchObject({
      ...losesQuorum,
      message: expect.stringContaining(`but ${faulty} `),
    })

    expect(cluster.change(healthy, { type: 'remove', id: faulty })).toHaveProperty('index')
    expect(cluster.write(healthy)).toBeTypeOf('number')
  })
})
