import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../../src/core/index.ts'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'

// A member _lags_ if its state machine falls further and further behind the log. A cluster with lagging members can
// still promote a learner and hand over its leadership, and its leadership does not keep moving.
//
// A new cluster is already running, and has the leader `leaderId`. `puts(from, to)` writes a range of numbers at the
// leader. `healthSeenBy(id)` returns that member's view: the number of further failures that the cluster can survive
// (`tolerance`), and the condition of each unhealthy member. `runTimeouts(n)` runs for n election timeouts.
// `putsAt(id, from, to)` is like `puts`, at the member `id`.

/**
 * Makes the `slow` members lag: in each election timeout, they can apply two entries, but five are written through
 * `writer`. A member counts as lagging only once its lag has grown over several health checks, so the load lasts for
 * many election timeouts.
 */
function overload(cluster: HealthCluster, { slow, writer }: { slow: readonly NodeId[]; writer: NodeId }): void {
  for (const id of slow) cluster.machineOf(id).msPerEntry = electionTimeout / 2
  cluster.runTimeouts(13, { beforeEach: () => cluster.putsAt(writer, 1, 5) })
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('lag prevents a promotion if the learner lags', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [learner = ''] = cluster.followers()
    cluster.change(leader, { type: 'demote', id: learner })
    overload(cluster, { slow: [learner], writer: leader })

    const outcome = cluster.change(leader, { type: 'promote', id: learner })

    expect(outcome).toMatchObject({ detail: { code: 'not-caught-up' } })
  })

  test('a learner is promoted although both voters lag', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [learner = '', voter = ''] = cluster.followers()
    cluster.change(leader, { type: 'demote', id: learner })
    // The requests go through the learner, which is the only member that is not slow.
    overload(cluster, { slow: [leader, voter], writer: learner })

    const outcome = cluster.change(learner, { type: 'promote', id: learner })

    expect(outcome).toMatchObject({ index: expect.any(Number) })
  })

  test('if all followers lag, the leader hands over only when it stops', () => {
    const cluster = new HealthCluster(engine)
    const followers = cluster.followers()

    overload(cluster, { slow: followers, writer: cluster.leaderId })

    // `transfer` looks for a healthy successor, and finds none. A leader that is stopping takes a lagging one too.
    expect(cluster.runningMember(cluster.leaderId).transfer()).toBe(false)
    expect(followers).toContain(cluster.stopLeaderAndGetSuccessor())
  })

  test('a stopping leader prefers a successor that has applied its log', () => {
    const cluster = new HealthCluster(engine)
    const [first = '', second = ''] = cluster.followers()

    cluster.machineOf(first).msPerEntry = electionTimeout / 2
    cluster.puts(1, 20)
    cluster.run(2 * electionTimeout)

    // `first` is behind, but is still considered healthy. So only its progress speaks against it.
    expect(cluster.healthSeenBy(cluster.leaderId)).toEqual({ tolerance: 1 })
    expect(cluster.stopLeaderAndGetSuccessor()).toBe(second)
  })

  test('leadership settles if the load makes every leader lag', () => {
    const cluster = new HealthCluster(engine)
    const leaders: NodeId[] = []

    // In each election timeout, only the current leader is slow, and another member writes.
    const overloadLeader = (): void => {
      const leader = cluster.leader()
      if (leader === undefined) return
      if (leader !== leaders.at(-1)) leaders.push(leader)

      for (const id of cluster.members) cluster.machineOf(id).msPerEntry = id === leader ? electionTimeout : 0
      const writer = cluster.members.findLast((id) => id !== leader) ?? ''
      cluster.putsAt(writer, 1, 3)
    }
    cluster.runTimeouts(50, { beforeEach: overloadLeader })

    // Leadership does move, but stops moving after at most one handover for each member.
    expect(leaders.length).toBeGreaterThan(1)
    expect(leaders.length).toBeLessThanOrEqual(1 + cluster.members.length)
  })
})
