import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'

// A member that is alive but cannot serve reports why, for as long as the cause lasts. A member that is only idle or a
// little slow reports nothing.
//
// A new cluster is already running, and has the leader `leaderId`. `write(id)` writes through a member, and returns a
// number if that succeeds. `puts(from, to)` writes a range of numbers at the leader. `problemsDuring` runs for some
// election timeouts, and returns the problem that each member has reported of itself. `runTimeouts(n)` runs for n
// election timeouts. `run(ms, until)` returns whether `until` became true in that time.

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test('a member whose messages are lost reports it, even in an idle cluster', () => {
    const cluster = new HealthCluster(engine)
    const [mute = ''] = cluster.followers()

    for (const other of cluster.members) cluster.dropMessages({ from: mute, to: other })
    expect(cluster.problemsDuring({ timeouts: 5 })).toEqual({
      [mute]: 'the other members do not respond to this member',
    })

    // The report ends within a timeout once the links work again.
    cluster.heal()
    cluster.runTimeouts(1)
    expect(cluster.problemsDuring({ timeouts: 5 })).toEqual({})
  })

  test('a member whose disk hangs reports it until the disk responds', () => {
    const cluster = new HealthCluster(engine)
    const [hung = ''] = cluster.followers()

    cluster.node(hung).diskStalledUntil = cluster.now + 6 * electionTimeout
    const problems = cluster.problemsDuring({ timeouts: 5, beforeEach: () => cluster.write(cluster.leaderId) })
    expect(problems).toEqual({ [hung]: 'the disk does not respond' })

    cluster.run(2 * electionTimeout)
    expect(cluster.runningMember(hung).problem).toBeUndefined()
  })

  test('health checks write nothing, and report nothing in an idle cluster or with slow disks', () => {
    const cluster = new HealthCluster(engine)
    cluster.run(3 * electionTimeout)
    const { appended } = cluster.runningMember('a').journal

    expect(cluster.problemsDuring({ timeouts: 6 })).toEqual({})
    expect(cluster.runningMember('a').journal.appended).toBe(appended)

    for (const id of cluster.members) cluster.node(id).disk.faults.syncTime = electionTimeout / 3
    expect(cluster.problemsDuring({ timeouts: 6, beforeEach: () => cluster.write('a') })).toEqual({})
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a follower that makes progress, but falls further and further behind, reports it', () => {
    const cluster = new HealthCluster(engine)
    const [slow = ''] = cluster.followers()
    const writeFive = (): void => cluster.puts(1, 5)

    // The follower applies two entries per timeout. It reports a problem only once its lag has kept growing.
    cluster.machineOf(slow).msPerEntry = electionTimeout / 2
    expect(cluster.problemsDuring({ timeouts: 4, beforeEach: writeFive })).toEqual({})
    expect(cluster.problemsDuring({ timeouts: 10, beforeEach: writeFive })).toEqual({
      [slow]: 'this member is behind the leader and not catching up',
    })

    // The report does not flap while the follower gains and loses a little ground.
    for (const writes of [1, 2, 1, 2, 1, 2, 1, 2]) {
      const problems = cluster.problemsDuring({ timeouts: 1, beforeEach: () => cluster.puts(1, writes) })
      expect(problems).toHaveProperty(slow)
    }

    cluster.machineOf(slow).msPerEntry = 0
    cluster.run(electionTimeout)
    expect(cluster.problemsDuring({ timeouts: 5, beforeEach: writeFive })).toEqual({})
  })

  test('one long entry is not reported, although a backlog builds up behind it', () => {
    const cluster = new HealthCluster(engine)
    const machine = cluster.machineOf(cluster.followers()[0] ?? '')

    // The follower begins one entry that takes twelve timeouts.
    machine.msPerEntry = 12 * electionTimeout
    cluster.write(cluster.leaderId)
    cluster.run(electionTimeout)

    // The later entries take a fifth of a timeout each, so the follower can catch up.
    machine.msPerEntry = electionTimeout / 5
    expect(cluster.problemsDuring({ timeouts: 20, beforeEach: () => cluster.write(cluster.leaderId) })).toEqual({})
  })

  test('a member whose messages are lost still reports it under the next leader', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [mute = ''] = cluster.followers()
    const member = cluster.runningMember(mute)

    for (const other of cluster.members) cluster.dropMessages({ from: mute, to: other })
    cluster.runTimeouts(5)

    // The member loses its leader, and later finds one again, as it would in an election. That does not show that its
    // own messages arrive, so it must report the problem at once, instead of starting to measure from the beginning.
    cluster.dropMessages({ from: leader, to: mute })
    expect(cluster.run(5 * electionTimeout, () => member.status.leader === undefined)).toBe(true)
    cluster.runTimeouts(1)
    cluster.deliverMessages({ from: leader, to: mute })
    expect(cluster.run(5 * electionTimeout, () => member.status.leader !== undefined)).toBe(true)

    expect(member.problem).toBe('the other members do not respond to this member')
  })
})
