import { expect, test } from 'vitest'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

// Goal: acknowledged data cannot be lost through members that return without their disks and recover from peers
// (Michael et al., DISC'17, on Viewstamped Replication's recovery). Synod has no such recovery: a member without its
// disk is refused. Method: two members hold an acknowledged command. One crashes, and the other returns with an empty
// disk while the third member lags.
test('a member that returns without its disk forms no quorum with a lagging member', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  cluster.puts(1, 5)
  const leader = cluster.leader() ?? 'a'
  const [holder = 'b', lagging = 'c'] = cluster.followers()

  // The numbers 6 to 9 reach only the leader and `holder`.
  cluster.isolate(lagging)
  cluster.puts(6, 9, () => leader)
  cluster.run(100)

  // If the wiped member and the lagging one elected a leader, those numbers would be lost.
  cluster.kill(leader)
  cluster.kill(holder)
  cluster.node(holder).disk.wipe()
  cluster.heal()
  cluster.start(holder)
  expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(false)

  // The old leader returns with all the data.
  cluster.start(leader)
  expect(cluster.run(10_000, () => cluster.leader() === leader)).toBe(true)
  expect(cluster.node(holder).halted).toMatchObject({ code: 'lost-disk' })
  expect(cluster.read(leader)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9])
})
