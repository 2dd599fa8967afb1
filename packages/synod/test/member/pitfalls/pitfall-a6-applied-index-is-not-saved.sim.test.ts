import { expect, test } from 'vitest'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

// Goal: the stored applied index never gets ahead of the commit index (qdrant#1172, etcd#20426). It is not stored at
// all: a member starts from its snapshot, and applies what is committed after that. Method: a leader applies entries
// that are durable only on the other members, and then loses power.
test('a member that applied entries that were not on its disk restarts from its snapshot', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  cluster.puts(1, 100)
  const leader = cluster.leader() ?? 'a'
  cluster.run(500)

  // The leader's sync hangs, so its followers alone commit three more writes.
  cluster.node(leader).disk.faults.syncTime = 60_000
  cluster.puts(101, 103, () => leader)
  expect(cluster.machines.get(leader)?.operations).toHaveLength(103)
  const { snapshot, lastIndex } = cluster.runningMember(leader).status
  expect(snapshot?.index).toBeGreaterThan(0)

  cluster.powerCut(leader)
  delete cluster.node(leader).disk.faults.syncTime
  // While isolated, it learns of no commits.
  cluster.isolate(leader)
  cluster.start(leader)
  cluster.run(1_000, () => cluster.runningMember(leader).applied > 0)

  const restarted = cluster.runningMember(leader)
  expect(restarted.status.lastIndex).toBeLessThan(lastIndex)
  expect(restarted.applied).toBe(snapshot?.index)
  expect(cluster.machines.get(leader)?.operations.length).toBeLessThan(100)

  cluster.heal()
  // Read first, which waits until a new leader has committed all 103 numbers. `runUntilAgreed` alone could return
  // earlier, when all members have the same shorter list.
  expect(cluster.read(leader)).toHaveLength(103)
  expect(cluster.runUntilAgreed()).toBe(true)
  expect(cluster.machines.get(leader)?.operations).toEqual(Array.from({ length: 103 }, (_, i) => i + 1))
})
