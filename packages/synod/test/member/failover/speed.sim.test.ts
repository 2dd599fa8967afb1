import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { electionTimeout, expectWrite, rolesIn, startWithThreeWrites } from '../../fixtures/member/failover-cluster.ts'

// When a leader's process dies, its connections close. With the option `fastFailover`, the other members then elect a
// new leader at once, instead of waiting for the election timeout. These tests check how soon writes succeed again.
//
// The simulated cluster replicates a list of numbers. `puts(from, to)` appends a range of them at the leader.
// `expectWrite` appends a number through a member, and expects it to get this position within the time limit.

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
  ['PBFT', 'pbft'],
])('%s', (_, engine) => {
  test('a write succeeds within a tenth of the timeout after the leader is killed', () => {
    for (const seed of [1, 2, 3]) {
      const cluster = startWithThreeWrites(engine, seed)
      const { leader, follower1 } = rolesIn(cluster)

      cluster.kill(leader)
      expectWrite(cluster, { at: follower1, position: 4, withinMs: electionTimeout / 10 })
    }
  })

  test('a cluster that restarts as a whole serves writes within a quarter of the timeout', () => {
    const cluster = startWithThreeWrites(engine)

    for (const id of cluster.members) cluster.powerCut(id)
    for (const id of cluster.members) cluster.start(id)

    expectWrite(cluster, { at: 'b', position: 4, withinMs: electionTimeout / 4 })
  })
})

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
])('%s', (_, engine) => {
  test('a new cluster elects a leader without waiting for the timeout', () => {
    // The writes need a leader, so one has been elected by the time this returns.
    const cluster = startWithThreeWrites(engine)
    expect(cluster.now).toBeLessThan(electionTimeout / 2)
  })

  test('a write that is refused during a leadership transfer goes to the new leader without a backoff', () => {
    const cluster = startWithThreeWrites(engine)
    const { leader, follower1, follower2 } = rolesIn(cluster)

    // A leader refuses writes while it transfers its leadership. 15 ms is enough for the transfer, but not for a
    // backoff.
    cluster.runningMember(leader).transfer(follower2)
    expectWrite(cluster, { at: leader, position: 4, withinMs: 15 })
    expect(cluster.runningMember(follower1).status.leader).toBe(follower2)
  })
})

test('Raft: the only electable member retries early if the other one notices the crash late', () => {
  const cluster = startWithThreeWrites('raft')
  const { leader, follower1, follower2 } = rolesIn(cluster)

  // Only follower1 gets the number 4. Its log is then the longer one, so follower2 cannot be elected.
  cluster.dropMessages({ from: leader, to: follower2 })
  cluster.puts(4, 4)
  cluster.heal()

  // follower2 sees the leader's connection close 50 ms late. Until then it still trusts the leader, and refuses to
  // vote. So follower1's first attempt fails, and it must try again well before the election timeout.
  cluster.link(`${leader}>${follower2}`).impair({ latency: { kind: 'uniform', min: 50, max: 51 } })
  cluster.kill(leader)
  expectWrite(cluster, { at: follower1, position: 5, withinMs: electionTimeout / 4 })
})
