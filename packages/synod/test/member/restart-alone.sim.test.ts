import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { numbersFromTo, TallyCluster } from '../fixtures/member/tally-cluster.ts'

// A member that restarts without its peers recovers its committed writes from its own disk.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. `run(ms, until)` returns whether
// `until` became true in that time.

/** Starts a cluster, and appends the numbers from 1 to `writes`. */
function startWithWrites(engine: EngineName, writes: number): TallyCluster {
  const cluster = new TallyCluster({ engine })
  cluster.startAll()
  cluster.puts(1, writes)
  return cluster
}

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('with %s', (engine) => {
  test.each([5, 70])('each member that restarts alone after a power loss has its %i committed writes', (count) => {
    const cluster = startWithWrites(engine, count)
    cluster.run(500)
    for (const id of cluster.members) cluster.powerCut(id)

    for (const id of cluster.members) {
      cluster.start(id)
      cluster.run(1000)
      expect(cluster.machines.get(id)?.operations).toEqual(numbersFromTo(1, count))
      expect(cluster.runningMember(id).replay.hasRestoredData).toBe(true)
      cluster.kill(id)
    }
  })

  test('a member that is stopped right after a write has that write when it restarts alone', () => {
    const cluster = startWithWrites(engine, 3)
    const [id = ''] = cluster.followers()
    cluster.put(id, 4)

    let isStopped = false
    cluster.act(id, () => cluster.runningMember(id).stop(() => (isStopped = true)))
    expect(cluster.run(1000, () => isStopped)).toBe(true)

    for (const each of cluster.members) cluster.powerCut(each)
    cluster.start(id)
    cluster.run(1000)

    expect(cluster.machines.get(id)?.operations).toEqual(numbersFromTo(1, 4))
  })

  test('a member that crashes under load knows nearly all commits', () => {
    const cluster = startWithWrites(engine, 15)
    const id = cluster.leader() ?? ''

    for (const each of cluster.members) cluster.kill(each)
    cluster.start(id)
    cluster.run(1000)

    // The crash came right after the last write, whose commit may not be recorded yet.
    expect(cluster.machines.get(id)?.operations.length).toBeGreaterThanOrEqual(14)
  })
})
