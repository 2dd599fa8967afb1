import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../../src/core/index.ts'
import {
  beginStop,
  gracePeriod,
  snapshotIndexAfterRestart,
  startWithFiveWrites,
  stopAndWait,
} from '../../fixtures/member/stop-and-save.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// `stopAndSave` takes a last snapshot of exactly what the member has applied, so that a restart replays nothing. In
// these tests, a member loses power as soon as its stop has ended. `beginStop` and `stopAndWait` return what it had
// applied at that time: the log index (`applied`), and the list of numbers (`operations`). A stopping member waits at
// most `gracePeriod`, three seconds, for its requests to complete and for another member to take over.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. `run(ms, until)` returns whether
// `until` became true in that time.

/**
 * Makes each snapshot of this member take about this long, by putting empty pieces before the real ones. A member
 * writes `piecesPerTurn` pieces in one tick, and this counts a tick as a millisecond.
 */
function slowDownSnapshots(cluster: TallyCluster, id: NodeId, { durationMs }: { durationMs: number }): void {
  const machine = cluster.machines.get(id)
  if (machine === undefined) throw new Error(`${id} has not started`)

  const snapshot = machine.snapshot.bind(machine)
  machine.snapshot = () => {
    const source = snapshot()
    let emptyPieces = durationMs * cluster.runningMember(id).options.snapshots.piecesPerTurn
    return { next: () => (emptyPieces-- > 0 ? new Uint8Array(0) : source.next()), close: () => source.close() }
  }
}

describe.each(['raft', 'multi-paxos'] as const)('with %s', (engine) => {
  test.each(['leader', 'follower'])('a %s that stops under load applies nothing after its snapshot', (role) => {
    const cluster = startWithFiveWrites(new TallyCluster({ engine }))
    const [writer = '', follower = ''] = cluster.followers()
    const id = role === 'leader' ? (cluster.leader() ?? '') : follower
    slowDownSnapshots(cluster, id, { durationMs: 20 })

    const stop = beginStop(cluster, id)
    // Another member keeps writing for as long as the stop takes.
    for (let value = 6; value < 500 && cluster.isUp(id); value++) cluster.put(writer, value)

    expect(stop.outcome).toBe('stopped')
    expect(cluster.runningMember(writer).applied).toBeGreaterThan(stop.applied)
    expect(snapshotIndexAfterRestart(cluster, id)).toBe(stop.applied)
  })

  test('members that stop together right after a write all save that write', () => {
    const cluster = startWithFiveWrites(new TallyCluster({ engine }))
    const [lagging = ''] = cluster.followers()
    const leader = cluster.leader() ?? ''
    // One follower misses the write of 6, so it must catch up while it is stopping.
    cluster.isolate(lagging)
    cluster.put(leader, 6)
    cluster.heal()

    const stops = cluster.members.map((id) => beginStop(cluster, id))
    expect(cluster.run(gracePeriod - 1, () => !cluster.members.some((id) => cluster.isUp(id)))).toBe(true)

    expect(stops.map(({ operations }) => operations.at(-1))).toEqual([6, 6, 6])
    const snapshotIndexes = cluster.members.map((id) => snapshotIndexAfterRestart(cluster, id))
    expect(snapshotIndexes).toEqual(stops.map(({ applied }) => applied))
  })
})

test('a snapshot in progress is followed by one of the later entries', () => {
  const cluster = startWithFiveWrites()
  const [id = ''] = cluster.followers()
  slowDownSnapshots(cluster, id, { durationMs: 200 })
  // Write until the member begins a regular snapshot. That snapshot is too early to contain the number 100.
  for (let value = 6; !cluster.runningMember(id).snapshots.taker.busy; value++) cluster.put(id, value)
  cluster.put(id, 100)

  const stop = stopAndWait(cluster, id)

  expect(stop.operations.at(-1)).toBe(100)
  expect(snapshotIndexAfterRestart(cluster, id)).toBe(stop.applied)
})

test('a snapshot may take much longer than the grace period', () => {
  const cluster = startWithFiveWrites(new TallyCluster({ nodes: ['a'] }))
  slowDownSnapshots(cluster, 'a', { durationMs: 15_000 })

  const stop = stopAndWait(cluster, 'a')

  expect(stop.outcome).toBe('stopped')
  expect(snapshotIndexAfterRestart(cluster, 'a')).toBe(stop.applied)
})

test('a lagging peer catches up from the log after the others have restarted', () => {
  const cluster = startWithFiveWrites()
  cluster.kill('c')
  cluster.run(2000, () => cluster.leader() !== undefined)
  cluster.puts(6, 8)

  for (const id of ['a', 'b']) {
    stopAndWait(cluster, id)
    cluster.start(id)
    cluster.run(1000)
  }
  cluster.start('c')

  expect(cluster.runUntilAgreed()).toBe(true)
  expect(cluster.logs.filter((line) => line.includes('installed a snapshot'))).toEqual([])
})
