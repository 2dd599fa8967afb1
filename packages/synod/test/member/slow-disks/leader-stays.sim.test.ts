import { describe, expect, test } from 'vitest'
import { random, seeded } from '../../../src/core/index.ts'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'
import {
  expectWritesAt,
  hangDisks,
  setSyncTime,
  slowSync,
  termsOf,
  writeInBackground,
} from '../../fixtures/member/slow-disks.ts'

// A leader does not give up its leadership for a slow disk if no other member would do better.
//
// A new cluster is already running, and has the leader `leaderId`. `problemsDuring` runs for some election timeouts,
// and returns the problem that each member has reported of itself. `slowSync` is three election timeouts. `termsOf`
// lists the members' terms, so if its result stays the same, there has been no election.

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test('when all disks become slow, the leader stays and every member serves', () => {
    const cluster = new HealthCluster(engine)
    const terms = termsOf(cluster)

    setSyncTime(cluster, cluster.members, slowSync)
    for (let round = 0; round < 2; round++) expectWritesAt(cluster, cluster.members)
    const problems = cluster.problemsDuring({
      timeouts: 20,
      beforeEach: () => writeInBackground(cluster, cluster.leaderId),
    })

    expect(problems).toEqual({})
    expect(termsOf(cluster)).toEqual(terms)
  })

  test('the leader stays if every sync takes a random time of up to three election timeouts', () => {
    const cluster = new HealthCluster(engine)
    const stream = seeded(1)
    const writeWithNewTimes = (): void => {
      // Squaring makes quick syncs common, so that a leader often has a slow one while the others look fast.
      for (const id of cluster.members) setSyncTime(cluster, [id], slowSync * random(stream) ** 2)
      expectWritesAt(cluster, [cluster.leaderId])
    }
    setSyncTime(cluster, cluster.members, slowSync)
    expectWritesAt(cluster, cluster.members)
    const terms = termsOf(cluster)

    for (let i = 0; i < 25; i++) writeWithNewTimes()

    expect(termsOf(cluster)).toEqual(terms)
  })

  test('a hang of all disks is reported, and the same leader serves after it', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const terms = termsOf(cluster)

    hangDisks(cluster, cluster.members, 20 * electionTimeout)
    writeInBackground(cluster, leader)
    const problems = cluster.problemsDuring({ timeouts: 20 })

    expect(Object.values(problems)).toEqual(cluster.members.map(() => 'the disk does not respond'))
    expectWritesAt(cluster, cluster.members)
    expect(termsOf(cluster)).toEqual(terms)
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a leader with a slow disk stays if its successor would need another slow disk for a quorum', () => {
    const cluster = new HealthCluster(engine)
    const terms = termsOf(cluster)

    // Two of the three disks become slow, so every majority includes one of them, whoever leads.
    const [, slowFollower = ''] = cluster.followers()
    setSyncTime(cluster, [cluster.leaderId, slowFollower], slowSync)
    for (let round = 0; round < 4; round++) expectWritesAt(cluster, cluster.members)

    expect(termsOf(cluster)).toEqual(terms)
  })

  test('a leader with a slow disk stays if a follower is down', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const terms = termsOf(cluster, [leader])

    // With one of three members down, any other leader would need the slow disk for its majority too.
    cluster.kill(cluster.followers()[0] ?? '')
    cluster.run(6 * electionTimeout)

    setSyncTime(cluster, [leader], slowSync)
    for (let i = 0; i < 3; i++) expectWritesAt(cluster, [leader])

    expect(termsOf(cluster, [leader])).toEqual(terms)
  })
})

// A leader makes way for disks that are twice as fast as its own, so it must not mistake two syncs for one.
// The member does the measuring, so one engine is enough. The mutant of this test survives with Raft's timing.
test('the two syncs at the end of a journal segment are measured separately', () => {
  const cluster = new HealthCluster('multi-paxos')
  const { disk, core } = cluster.runningMember(cluster.leaderId)
  const lastSegment = disk.journal.segments.nextId + 3
  const stream = seeded(1)
  setSyncTime(cluster, cluster.members, slowSync)

  let slowestSync = 0
  while (disk.journal.segments.nextId < lastSegment) {
    expectWritesAt(cluster, [cluster.leaderId])
    slowestSync = Math.max(slowestSync, core.syncTimes.own.usual)
    // The extra sync is needed only if a segment ends with a mark, which an idle journal writes without a sync.
    // The pauses vary, so that the segments end in different ways.
    cluster.run(5 * slowSync * random(stream))
  }

  expect(slowestSync).toBeGreaterThan(slowSync / 2)
  expect(slowestSync).toBeLessThanOrEqual(slowSync)
})
