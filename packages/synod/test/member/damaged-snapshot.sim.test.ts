import { expect, test } from 'vitest'
import type { VirtualDisk } from '../../src/simulator/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a damaged snapshot does not block a majority. The next regular snapshot needs more commits, which may need the
// follower that is waiting for this one. Method: the leader has compacted its log beyond a follower, its snapshot is
// damaged, and the third member is partitioned.
test.each<{ damage: string; inflict: (disk: VirtualDisk, name: string) => void }>([
  { damage: 'cannot be read', inflict: (disk, name) => void disk.spoil(name, 60) },
  { damage: 'is corrupt', inflict: (disk, name) => disk.corrupt(name, 60, 8) },
])('a leader whose snapshot $damage rewrites it for the follower that needs it', ({ inflict }) => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const leader = cluster.leader() ?? 'a'
  const [late = 'b', away = 'c'] = cluster.followers()

  cluster.isolate(late)
  let lastValue = 0
  while (cluster.present(leader).status.compacted < 100) {
    lastValue++
    cluster.puts(lastValue, lastValue, () => leader)
  }

  const { snapshot } = cluster.present(leader).status
  inflict(cluster.node(leader).disk, `snapshot-${snapshot?.index}-${snapshot?.term}`)
  cluster.heal()
  cluster.isolate(away)

  expect(cluster.run(60_000, () => cluster.machines.get(late)?.operations.length === lastValue)).toBe(true)
  expect(cluster.put(leader, lastValue + 1)).toBe(lastValue + 1)
  expect(cluster.logs).toContain(`${leader} warn a snapshot is damaged: it will be rewritten`)
})

test('a member that restarts during its repair fetches a snapshot again, although the damaged file is still there', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const [damaged = 'b'] = cluster.followers()
  const leader = cluster.present(cluster.leader() ?? 'a')

  // The follower catches up from the leader's snapshot, so both have a file of the same name.
  cluster.isolate(damaged)
  for (let value = 1; leader.status.compacted < 100; value++) cluster.puts(value, value)
  cluster.heal()
  cluster.run(1000)
  const { snapshot } = cluster.present(damaged).status
  expect(leader.status.snapshot?.index).toBe(snapshot?.index)

  // It starts with a damaged copy of that file, and restarts before any peer could repair it.
  cluster.kill(damaged)
  cluster.node(damaged).disk.corrupt(`snapshot-${snapshot?.index}-${snapshot?.term}`, 60, 8)
  cluster.isolate(damaged)
  cluster.start(damaged)
  cluster.run(500)
  cluster.kill(damaged)
  cluster.heal()
  cluster.start(damaged)
  cluster.run(5000)

  expect(cluster.node(damaged).halted).toBeUndefined()
  expect(cluster.present(damaged).status.repairing).toBe(false)
})
