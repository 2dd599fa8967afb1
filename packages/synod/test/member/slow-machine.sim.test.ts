import { expect, test, vi } from 'vitest'
import { StartupSlices } from '../../src/member/disk/startup-slices.ts'
import { defaultMemberOptions } from '../../src/member/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: entries that take long to apply neither block a member nor make its restart slow. Method: simulated time stands
// still during an event, so the tests add to the time that the member has measured.
//
// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

/** Starts a cluster whose members take a snapshot before replaying their log at a restart would take over 1,000 ms. */
function started(): TallyCluster {
  const cluster = new TallyCluster({ options: { snapshots: { ...defaultMemberOptions.snapshots, replayTime: 1000 } } })
  cluster.startAll()
  return cluster
}

/** Makes each command count as this much apply time on this member. */
function slowDown(cluster: TallyCluster, id: string, milliseconds: number): void {
  const { machine, core } = cluster.runningMember(id)
  const apply = machine.apply.bind(machine)
  vi.spyOn(machine, 'apply').mockImplementation((...given) => {
    core.applyTime.total += milliseconds
    apply(...given)
  })
}

test('a member that catches up pauses after each time slice, and takes snapshots meanwhile', () => {
  const cluster = started()
  const [lagging = ''] = cluster.followers()
  cluster.isolate(lagging)
  cluster.puts(1, 300)
  slowDown(cluster, lagging, 10)

  cluster.heal()
  const member = cluster.runningMember(lagging)
  const snapshotAt = vi.spyOn(member.engine, 'snapshotAt')
  const count = (): number => cluster.machines.get(lagging)?.operations.length ?? 0

  // The condition of `run` is evaluated after each simulated event.
  let applied = 0
  let mostInOneEvent = 0
  cluster.run(10_000, () => {
    mostInOneEvent = Math.max(mostInOneEvent, count() - applied)
    applied = count()
    return applied === 300
  })

  expect(applied).toBe(300)
  expect(cluster.runUntilAgreed()).toBe(true)
  // A time slice of 15 ms has room for two commands of 10 ms, and one event may include two slices.
  expect(mostInOneEvent).toBeLessThanOrEqual(4)
  // The first snapshot is due after about 100 commands, which reach the `replayTime` of 1,000 ms.
  const [firstSnapshotIndex] = snapshotAt.mock.calls[0] ?? []
  expect(firstSnapshotIndex).toBeLessThan(120)
})

test('a snapshot is due when a replay would take too long, however few entries there are', () => {
  const cluster = started()
  slowDown(cluster, 'a', 100)
  const withSnapshot = (): string[] =>
    ['a', 'b'].filter((id) => (cluster.runningMember(id).status.snapshot?.index ?? 0) > 0)

  // A snapshot is due at 75% to 100% of the `replayTime`. On a, seven commands take 700 ms, and ten take 1,000 ms.
  cluster.puts(1, 7)
  cluster.run(1000)
  expect(withSnapshot()).toEqual([])

  cluster.puts(8, 10)
  cluster.run(1000)
  expect(withSnapshot()).toEqual(['a'])
})

test('a member that pauses while it reads its journal restores the same state', () => {
  const cluster = started()
  cluster.puts(1, 20)
  cluster.run(1000)

  // Every time slice ends at once, so a starting member pauses after each item of its journal.
  using isOver = vi.spyOn(StartupSlices.prototype, 'isOver').mockReturnValue(true)
  using resume = vi.spyOn(StartupSlices.prototype, 'resume')
  for (const id of ['a', 'b', 'c']) cluster.kill(id)
  cluster.startAll()
  cluster.puts(21, 21)
  cluster.run(1000)

  // Each call of `isOver` is a pause. Each of the three members has paused at least once for each write, and each pause
  // was resumed.
  expect(isOver.mock.calls.length).toBeGreaterThan(3 * 20)
  expect(resume.mock.results.filter(({ value }) => value === true)).toHaveLength(isOver.mock.calls.length)
  for (const machine of cluster.machines.values()) expect(machine.operations).toHaveLength(21)
})
