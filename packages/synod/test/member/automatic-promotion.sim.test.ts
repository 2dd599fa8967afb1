import { describe, expect, test, vi } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import { electionTimeout, HealthCluster } from '../fixtures/health-cluster.ts'

// Goal: a learner becomes a voter by itself only if it is healthy, and the new voters can commit. Method: whole members
// on virtual disks and links. The members' health conditions are mocked. A member's `health.own.condition` is what it
// reports about itself. `blocked` means that it cannot apply entries.

function votersOf(cluster: HealthCluster): readonly NodeId[] {
  return cluster.runningMember(cluster.leaderId).status.membership.voters
}

/** Adds `d` as a voter. It is a learner until the leader promotes it. */
function addVoter(cluster: HealthCluster): void {
  // A simulated member needs no address, so its metadata has only a format version.
  const contact = '{"v":1}'
  const result = cluster.change(cluster.leaderId, { type: 'addVoter', id: 'd', contact })
  expect(result, 'the change has a place in the log').toHaveProperty('index')
  cluster.add('d')
  cluster.start('d')
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a learner that stores entries but cannot apply them is promoted only once it can', () => {
    const cluster = new HealthCluster(engine)
    addVoter(cluster)
    const condition = vi.spyOn(cluster.runningMember('d').health.own, 'condition', 'get').mockReturnValue('blocked')

    cluster.run(10 * electionTimeout)
    expect(votersOf(cluster)).not.toContain('d')

    condition.mockRestore()
    cluster.run(2 * electionTimeout)
    expect(votersOf(cluster)).toContain('d')
  })

  // A voter with a full disk cannot help to commit, but a lagging one can.
  test.each([
    { condition: 'disk-full', isPromoted: false },
    { condition: 'lagging', isPromoted: true },
  ] as const)('if all followers are $condition, a healthy learner is promoted: $isPromoted', (given) => {
    const cluster = new HealthCluster(engine)
    for (const id of cluster.followers())
      vi.spyOn(cluster.runningMember(id).health.own, 'condition', 'get').mockReturnValue(given.condition)

    addVoter(cluster)
    cluster.run(10 * electionTimeout)

    expect(votersOf(cluster).includes('d')).toBe(given.isPromoted)
  })
})
