import { expect, test } from 'vitest'
import type { VirtualDisk } from '../../src/simulator/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// A damaged snapshot file is replaced, both on a leader that must send it and on a follower that must load it.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. `run(ms, until)` returns whether
// `until` became true in that time.

/** The bytes of a snapshot file that the tests damage. */
const damaged = { offset: 60, bytes: 8 }
/** Once a leader has discarded this many entries, a follower that was isolated at the start needs a snapshot. */
const discardedEntries = 100

// The leader cannot wait for its next regular snapshot. That needs more commits, which may need the follower that is
// waiting for this one.
test.each<{ damage: string; inflict: (disk: VirtualDisk, name: string) => void }>([
  { damage: 'cannot be read', inflict: (disk, name) => void disk.spoil(name, damaged.offset) },
  { damage: 'is corrupt', inflict: (disk, name) => disk.corrupt(name, damaged.offset, damaged.bytes) },
])('a leader whose snapshot $damage rewrites it for the follower that needs it', ({ inflict }) => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const leader = cluster.leader() ?? 'a'
  const [lagging = 'b', away = 'c'] = cluster.followers()

  // The leader discards entries that one follower lacks, so that follower will need the snapshot.
  cluster.isolate(lagging)
  let lastValue = 0
  while (cluster.runningMember(leader).status.compacted < discardedEntries) {
    lastValue++
    cluster.putsAt(leader, lastValue, lastValue)
  }

  // From now on, nothing can be committed without the lagging follower.
  const { snapshot } = cluster.runningMember(leader).status
  inflict(cluster.node(leader).disk, `snapshot-${snapshot?.index}-${snapshot?.term}`)
  cluster.heal()
  cluster.isolate(away)

  expect(cluster.run(60_000, () => cluster.machines.get(lagging)?.operations.length === lastValue)).toBe(true)
  expect(cluster.put(leader, lastValue + 1)).toBe(lastValue + 1)
  expect(cluster.logs).toContain(`${leader} warn a snapshot is damaged: it will be rewritten`)
})

test('a member that restarts during its repair fetches a snapshot again, although the damaged file is still there', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const [follower = 'b'] = cluster.followers()
  const leader = cluster.runningMember(cluster.leader() ?? 'a')

  // The follower catches up from the leader's snapshot, so both have a file of the same name.
  cluster.isolate(follower)
  for (let value = 1; leader.status.compacted < discardedEntries; value++) cluster.puts(value, value)
  cluster.heal()
  cluster.run(1000)
  const { snapshot } = cluster.runningMember(follower).status
  expect(leader.status.snapshot?.index).toBe(snapshot?.index)

  // It starts with a damaged copy of that file, and restarts before any peer could repair it.
  cluster.kill(follower)
  cluster.node(follower).disk.corrupt(`snapshot-${snapshot?.index}-${snapshot?.term}`, damaged.offset, damaged.bytes)
  cluster.isolate(follower)
  cluster.start(follower)
  cluster.run(500)
  cluster.kill(follower)
  cluster.heal()
  cluster.start(follower)
  cluster.run(5000)

  expect(cluster.node(follower).halted).toBeUndefined()
  expect(cluster.runningMember(follower).status.repairing).toBe(false)
})
