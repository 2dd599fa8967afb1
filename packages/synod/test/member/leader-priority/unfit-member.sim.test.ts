import { describe, expect, test } from 'vitest'
import { present } from '../../../src/core/index.ts'
import { electionTimeout, type Fault } from '../../fixtures/health-cluster.ts'
import { startLedByPreferredA } from '../../fixtures/member/priority-cluster.ts'

// Leadership does not move to a preferred member that could not lead well. After a restart, a member's priority would
// normally count again once it has been healthy for ten election timeouts, its _probation_.
//
// Each test begins with a running cluster that is led by a, which has the highest priority. Most then kill a and
// restart it, so that another member leads while a is on probation.
//
// - `runTimeouts(n)` runs for n election timeouts.
// - `puts(from, to)` writes a range of numbers at the leader, and `putsAt` does so at a given member.
// - `priorityTransfers` lists the target of each leadership transfer that a priority has caused.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each<Fault>([
    { what: 'has just lost its link', inflict: (cluster, id) => cluster.isolate(id) },
    {
      what: 'is idle, with a disk that hangs',
      inflict: (cluster, id) => {
        const longAfterTheTest = 1e9
        cluster.node(id).diskStalledUntil = longAfterTheTest
      },
    },
    {
      what: 'has a backlog',
      inflict: (cluster, id) => {
        cluster.machineOf(id).msPerEntry = electionTimeout / 2
        cluster.puts(1, 20)
      },
    },
  ])('no transfer begins to a member that $what', ({ inflict }) => {
    const cluster = startLedByPreferredA(engine)
    cluster.restartAfterFourTimeouts('a')
    cluster.runTimeouts(8)

    // Eight of the ten timeouts have passed. Without the fault, the probation would end during the next eight.
    inflict(cluster, 'a')
    cluster.runTimeouts(8)

    expect(cluster.priorityTransfers).toEqual([])
  })

  test('no transfer begins to a member that cannot reach another voter', () => {
    const cluster = startLedByPreferredA(engine)
    cluster.restartAfterFourTimeouts('a')

    const other = present(
      cluster.followers().find((id) => id !== 'a'),
      'another follower',
    )
    cluster.dropMessages({ from: 'a', to: other })
    cluster.dropMessages({ from: other, to: 'a' })
    cluster.runTimeouts(30)

    expect(cluster.priorityTransfers).toEqual([])
  })

  test('a member that cannot save a snapshot leads again only once it can', () => {
    // Each round of twelve writes makes a snapshot due.
    const cluster = startLedByPreferredA(engine, { entriesPerSnapshot: 10 })

    cluster.node('a').disk.faults.capacity = 0
    cluster.putsAt('b', 1, 12)
    expect(cluster.becomesLeader('a', { withinTimeouts: 30 })).toBe(false)

    cluster.node('a').disk.faults.capacity = Infinity
    cluster.putsAt('b', 1, 12)
    expect(cluster.becomesLeader('a', { withinTimeouts: 100 })).toBe(true)
  })
})
