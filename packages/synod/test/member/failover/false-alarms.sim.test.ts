import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import {
  electionTimeout,
  expectWrite,
  heartbeatInterval,
  rolesIn,
  startWithThreeWrites,
  termsOf,
} from '../../fixtures/member/failover-cluster.ts'

// With the option `fastFailover`, members take a closed connection as a sign that the leader has died. That must never
// depose a leader that a quorum can still hear. `resetLink(from, to)` closes one connection, which then opens again.
//
// The simulated cluster replicates a list of numbers. `run(ms, until)` returns whether `until` became true in that
// time. `expectWrite` appends a number through a member, and expects it to get this position within the time limit.

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
  ['PBFT', 'pbft'],
])('%s', (_, engine) => {
  // In both cases, the connections between the leader and one follower are closed again and again, for about four
  // election timeouts. A flapping link delivers messages in between, and a broken one does not.
  test.each(['broken', 'flapping'])('a %s link does not depose the leader', (fault) => {
    const cluster = startWithThreeWrites(engine)
    const { leader, follower1, follower2 } = rolesIn(cluster)
    const termsBefore = termsOf(cluster)

    for (let round = 0; round < 30; round++) {
      cluster.resetLink(leader, follower1)
      cluster.resetLink(follower1, leader)
      if (fault === 'broken') {
        cluster.dropMessages({ from: leader, to: follower1 })
        cluster.dropMessages({ from: follower1, to: leader })
      }
      cluster.run(130)
    }

    expect(termsOf(cluster)).toEqual(termsBefore)
    expectWrite(cluster, { at: follower2, position: 4, withinMs: electionTimeout / 10 })
  })

  test('links that are reset one after the other do not depose the leader', () => {
    const cluster = startWithThreeWrites(engine)
    const { leader } = rolesIn(cluster)
    const termsBefore = termsOf(cluster)

    // Every follower loses its connection from the leader, but hears from the leader again before the next one does.
    for (const follower of cluster.followers()) {
      cluster.resetLink(leader, follower)
      cluster.run(4 * heartbeatInterval)
    }

    expect(termsOf(cluster)).toEqual(termsBefore)
  })
})

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
])('%s', (_, engine) => {
  test("a follower's crash or restart leaves the other follower with its leader", () => {
    const cluster = startWithThreeWrites(engine)
    const { leader, follower1, follower2 } = rolesIn(cluster)
    const hasFollower2LostLeader = (): boolean => cluster.runningMember(follower2).status.leader !== leader

    cluster.kill(follower1)
    expect(cluster.run(electionTimeout, hasFollower2LostLeader)).toBe(false)

    cluster.start(follower1)
    expect(cluster.run(electionTimeout, hasFollower2LostLeader)).toBe(false)
  })
})
