import { expect, test } from 'vitest'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: the members are not all busy with a snapshot at once. Method: collect the indexes of their snapshots during
// 2,000 writes.
//
// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader.

test('members take their snapshots at different indexes', () => {
  const cluster = new TallyCluster()
  cluster.startAll()

  // For each member, the indexes at which it has taken a snapshot.
  const taken = new Map<string, Set<number>>()
  for (let value = 1; value <= 2000; value++) {
    cluster.puts(value, value)
    for (const id of cluster.nodes.keys()) {
      const index = cluster.runningMember(id).status.snapshot?.index
      if (index !== undefined) taken.set(id, (taken.get(id) ?? new Set()).add(index))
    }
  }

  const [a = new Set<number>(), b = new Set<number>(), c = new Set<number>()] = taken.values()
  for (const indexes of [a, b, c]) expect(indexes.size).toBeGreaterThan(10)
  // The positions are chosen by a hash, so a few may coincide.
  const takenByAll = [...a].filter((index) => b.has(index) && c.has(index))
  expect(takenByAll.length).toBeLessThan(3)
})
