import { expect, test, vi } from 'vitest'
import { StartupSlices } from '../../src/member/disk/opening.ts'
import { defaultMemberOptions } from '../../src/member/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: entries that take long to apply neither block a member nor make its restart slow. Method: simulated time stands
// still during an event, so the tests add to the time that the member has measured.

function started(): TallyCluster {
  const cluster = new TallyCluster({ options: { snapshots: { ...defaultMemberOptions.snapshots, replayTime: 1000 } } })
  cluster.startAll()
  return cluster
}

/** Makes each command count as this much apply time on this member. */
function slowDown(cluster: TallyCluster, id: string, milliseconds: number): void {
  const { machine, core } = cluster.present(id)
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
  const member = cluster.present(lagging)
  const snapshotAt = vi.spyOn(member.engine, 'snapshotAt')
  const count = (): number => cluster.machines.get(lagging)?.operations.length ?? 0

  let applied = 0
  let mostInOneEvent = 0
  cluster.run(10_000, () => {
    mostInOneEvent = Math.max(mostInOneEvent, count() - applied)
    applied = count()
    return applied === 300
  })

  expect(applied).toBe(300)
  expect(cluster.agree()).toBe(true)
  expect(mostInOneEvent).toBeLessThanOrEqual(4)
  expect(snapshotAt.mock.calls[0]?.[0]).toBeLessThan(120)
})

test('a snapshot is due when a replay would take too long, however few entries there are', () => {
  const cluster = started()
  slowDown(cluster, 'a', 100)
  const hasSnapshot = (): boolean[] => ['a', 'b'].map((id) => (cluster.present(id).status.snapshot?.index ?? 0) > 0)

  cluster.puts(1, 7)
  cluster.run(1000)
  expect(hasSnapshot()).toEqual([false, false])

  cluster.puts(8, 10)
  cluster.run(1000)
  expect(hasSnapshot()).toEqual([true, false])
})

test('a member that pauses while it reads its journal restores the same state', () => {
  const cluster = started()
  for (let i = 1; i <= 20; i++) cluster.puts(i, i)
  cluster.run(1000)

  using isOver = vi.spyOn(StartupSlices.prototype, 'isOver').mockReturnValue(true)
  using resume = vi.spyOn(StartupSlices.prototype, 'resume')
  for (const id of ['a', 'b', 'c']) cluster.kill(id)
  cluster.startAll()
  cluster.puts(21, 21)
  cluster.run(1000)

  expect(isOver.mock.calls.length).toBeGreaterThan(3 * 20)
  expect(resume.mock.results.filter(({ value }) => value === true)).toHaveLength(isOver.mock.calls.length)
  for (const machine of cluster.machines.values()) expect(machine.operations).toHaveLength(21)
})
