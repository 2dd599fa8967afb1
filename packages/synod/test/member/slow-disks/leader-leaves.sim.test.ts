import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'
import {
  expectWritesAt,
  hangDisks,
  setSyncTime,
  slowSync,
  writeInBackground,
} from '../../fixtures/member/slow-disks.ts'

// A leader whose disk is slower than those of the other voters is replaced quickly. An operator can also replace it
// while all disks are slow.
//
// A new cluster is already running, and has the leader `leaderId`. `run(ms)` lets simulated time pass. `slowSync` is
// three election timeouts. A member notices a slow disk only while it syncs, so each test starts a write.

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test.each([
    { disk: 'slow', syncTime: slowSync },
    { disk: 'hanging', syncTime: 1000 * electionTimeout },
  ])('a leader with the only $disk disk is replaced within an election timeout or so', ({ syncTime }) => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const followers = cluster.followers()
    cluster.run(10 * electionTimeout)

    setSyncTime(cluster, [leader], syncTime)
    // With PBFT, the write goes to a backup, which then waits for the primary to order it.
    writeInBackground(cluster, engine === 'pbft' ? (followers[0] ?? '') : leader)
    cluster.run(1.5 * electionTimeout)

    expect(followers.filter((id) => cluster.runningMember(id).status.leading)).toHaveLength(1)
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('leadership can be transferred and a voter removed while all disks are slow', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [successor = ''] = cluster.followers()
    setSyncTime(cluster, cluster.members, 2 * slowSync)
    expectWritesAt(cluster, cluster.members)

    // The transfer begins while a write is in flight.
    writeInBackground(cluster, leader)
    cluster.run(1)

    cluster.runningMember(leader).transfer(successor)
    cluster.run(12 * slowSync)
    const change = cluster.change(successor, { type: 'remove', id: leader })

    expect(cluster.runningMember(successor).status.leading).toBe(true)
    // Only a change that succeeds returns the new membership.
    expect(change).toHaveProperty('membership')
  })

  test('a leader whose disk hangs is replaced quickly once a shared slowdown is over', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    setSyncTime(cluster, cluster.members, slowSync)
    expectWritesAt(cluster, cluster.members)

    // The disks become fast again, which the members learn from further writes.
    setSyncTime(cluster, cluster.members, undefined)
    for (let round = 0; round < 4; round++) expectWritesAt(cluster, cluster.members)

    hangDisks(cluster, [leader], 100 * electionTimeout)
    writeInBackground(cluster, leader)
    cluster.run(1.5 * electionTimeout)

    expect(cluster.runningMember(leader).status.leading).toBe(false)
  })
})
