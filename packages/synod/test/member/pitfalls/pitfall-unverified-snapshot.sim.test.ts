import { expect, test } from 'vitest'
import type { SnapshotId } from '../../../src/core/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

// Goal: a snapshot file counts as present only after it is verified. Otherwise a member would match the leader's offer
// to its own damaged file by name, and install that. Method: a follower and its leader have the same snapshot. The
// follower's copy is damaged, and it restarts.
test('a damaged snapshot is fetched again when the leader offers one with the same name', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const leader = cluster.leader() ?? 'a'
  const [victim = 'b'] = cluster.followers()
  const snapshotOf = (id: string): SnapshotId | undefined => cluster.runningMember(id).status.snapshot
  const haveSameSnapshot = (): boolean =>
    snapshotOf(leader) !== undefined && snapshotOf(leader)?.index === snapshotOf(victim)?.index

  // Members take snapshots at different times, so write until these two take one at the same index.
  for (let value = 1; !haveSameSnapshot(); value++) {
    // Fail instead of looping forever.
    expect(value).toBeLessThan(5000)
    cluster.puts(value, value)
    cluster.run(50)
  }

  const snapshot = snapshotOf(leader)
  const name = `snapshot-${snapshot?.index}-${snapshot?.term}`
  const intactBytes = cluster.node(leader).disk.files.get(name)?.bytes.slice()

  // Damage a few bytes inside the follower's copy. Its name stays the same, so only reading the file reveals that.
  cluster.kill(victim)
  const damaged = { offset: 60, bytes: 8 }
  cluster.node(victim).disk.corrupt(name, damaged.offset, damaged.bytes)
  cluster.start(victim)
  cluster.run(20_000, () => cluster.logs.includes(`${victim} info installed a snapshot`))

  expect(cluster.node(victim).halted).toBeUndefined()
  expect(cluster.logs).toContain(`${victim} error the snapshot cannot be used`)
  expect(cluster.logs).toContain(`${victim} info installed a snapshot`)
  expect(cluster.node(victim).disk.files.get(name)?.bytes).toEqual(intactBytes)
  expect(cluster.runUntilAgreed()).toBe(true)
})
