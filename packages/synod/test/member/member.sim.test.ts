import { describe, expect, it } from 'vitest'
import type { Failure } from '../../src/core/index.ts'
import { ignoreOutcome, numbersFromTo, TallyCluster } from '../fixtures/member/tally-cluster.ts'
import { tallyOperation } from '../../src/testing/tally-machine.ts'

// A Raft member serves reads and writes, batches and limits its requests, and completes them before it stops.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `startPut(member, number)` submits one without waiting. `puts(from, to)` appends a range of
// them at the leader.

describe('a member', () => {
  it('accepts writes and reads on any member, and reads see every acknowledged write', () => {
    const cluster = new TallyCluster()
    cluster.startAll()

    // The members take turns. Each number is also its position in the list.
    for (let value = 1; value <= 30; value++) {
      const position = cluster.put(cluster.members[value % 3] ?? 'a', value)
      expect(position).toBe(value)
    }

    for (const id of cluster.members) expect(cluster.read(id)).toEqual(numbersFromTo(1, 30))
  })

  it('proposes a second command once it is as large as the first, or the first is decided', () => {
    // A member batches operations into commands, and each command is one log entry. Slow syncs keep the commands
    // undecided for 50 ms.
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.run(500)
    for (const id of cluster.members) cluster.node(id).disk.faults.syncTime = 50
    const leader = cluster.runningMember(cluster.leader() ?? 'a')
    const { lastIndex } = leader.status

    const newEntries = (): number => leader.status.lastIndex - lastIndex
    const submitInOneTick = (values: number[]): void => {
      for (const value of values) leader.submit(tallyOperation(value), ignoreOutcome)
      leader.flush()
      cluster.run(2)
    }

    submitInOneTick([1, 2, 3])
    expect(newEntries()).toBe(1)

    // The second command waits until it has three operations too.
    submitInOneTick([4, 5])
    expect(newEntries()).toBe(1)
    submitInOneTick([6])
    expect(newEntries()).toBe(2)

    // The third waits for a decision.
    submitInOneTick([7])
    expect(newEntries()).toBe(2)
    leader.flush()
    cluster.run(500)
    expect(newEntries()).toBe(3)
  })

  it('rejects operations beyond its limit', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    const [follower = 'b'] = cluster.followers()
    cluster.isolate(follower)
    const failures: Failure[] = []
    const context = { ...ignoreOutcome, failed: (error: Failure) => void failures.push(error) }

    // At most 5,000 operations may wait, and none completes while the member is isolated.
    for (let value = 1; value <= 5_010; value++) cluster.runningMember(follower).submit(tallyOperation(value), context)
    cluster.run(10)

    expect(failures).toHaveLength(10)
    expect(failures[0]).toMatchObject({ name: 'Rejected', detail: { code: 'overloaded' } })
  })

  it('completes requests in flight and transfers leadership when it is stopped', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 3)
    const leader = cluster.leader() ?? 'a'
    let stopped = false

    const write = cluster.startPut(leader, 4)
    cluster.runningMember(leader).stop(() => (stopped = true))
    cluster.run(2_000, () => stopped)

    expect(stopped).toBe(true)
    expect(write.outcome).toBe(4)
    expect(cluster.runningMember(leader).status.leading).toBe(false)
  })
})
