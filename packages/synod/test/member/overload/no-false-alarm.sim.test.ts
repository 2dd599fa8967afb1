import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { failuresIn, LoadedCluster, narrowLinks, type Outcome } from '../../fixtures/member/loaded-cluster.ts'

// A member does not mistake slow disks, a large import or an election for overload, and so rejects no write whose
// caller still waits.
//
// `write` and `writeMany` start writes in the background, and `writeMany` returns a list that collects their outcomes.
// An internal write is one of the member itself, without a caller. All times are simulated, in milliseconds.

describe.each<EngineName>(['raft', 'multi-paxos', 'pbft'])('%s', (engine) => {
  test('a modest rate of writes succeeds although every sync is slow', () => {
    // A PBFT write needs several syncs in a row.
    const loaded = new LoadedCluster(engine, { syncTime: engine === 'pbft' ? 800 : 3000 })

    const outcomes = loaded.cluster.members.map((id) => loaded.writeMany(id, { count: 150, interval: 200, bytes: 500 }))
    loaded.cluster.run(50_000)

    expect(outcomes.flat()).toHaveLength(150 * outcomes.length)
    expect(failuresIn(outcomes.flat())).toEqual([])
  })
})

test('an internal operation overtakes an import, which is slowed down but not refused', () => {
  // The import has 3 MB, which take six seconds on links of 4 megabits per second. The internal write starts after two
  // seconds, so it would wait for about four more if it queued behind the import.
  const loaded = new LoadedCluster('raft', narrowLinks)
  const imported = loaded.writeMany(loaded.leader, { count: 3000, interval: 0, bytes: 1000, timeout: 10_000 })
  const internal: Outcome[] = []
  loaded.write(loaded.leader, { delay: 2000, bytes: 20, isInternal: true }, (outcome) => internal.push(outcome))

  loaded.cluster.run(10_000)

  expect(imported).toHaveLength(3000)
  expect(failuresIn(imported)).toEqual([])
  expect(failuresIn(internal)).toEqual([])
  expect(internal[0]?.took).toBeLessThan(1000)
})

test('writes that wait for an election are served, except those whose callers give up first', () => {
  const loaded = new LoadedCluster('raft', {})
  const { cluster } = loaded
  const [follower = 'b'] = cluster.followers()

  // No leader can be elected until the links are healed, two seconds after the first writes.
  for (const id of cluster.members) cluster.isolate(id)
  cluster.run(10_000, () => cluster.runningMember(follower).status.leader === undefined)

  // The patient callers wait for longer than the outage lasts. The hasty ones all give up within its first 1.5 seconds.
  const patient = loaded.writeMany(follower, { count: 100, interval: 10, bytes: 20_000, timeout: 6000 })
  const hasty = loaded.writeMany(follower, { count: 10, interval: 100, bytes: 8, timeout: 500 })
  const appliedBefore = cluster.machines.get(follower)?.operations.length ?? 0

  cluster.run(2000)
  cluster.heal()
  cluster.run(5000)

  expect(patient.map(({ failure }) => failure)).toEqual(Array.from({ length: 100 }, () => undefined))
  expect(hasty.map(({ failure }) => failure?.name)).toEqual(Array.from({ length: 10 }, () => 'Rejected'))
  expect(cluster.machines.get(follower)?.operations).toHaveLength(appliedBefore + 100)
})
