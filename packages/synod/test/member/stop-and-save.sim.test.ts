import { describe, expect, test } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import { Member, type MemberHooks } from '../../src/member/index.ts'
import { tallyOperation, type TallyContext } from '../../src/testing/tally-machine.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: after `stopAndSave`, a restart replays nothing that the member had applied, and the stop always ends.
// Method: a stopped member loses power, and is opened again. Its snapshot must be exactly what it had applied.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `present(id)`
// returns a running member. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.
// `agree()` runs until all members have the same list.

/** How long a stopping member waits for its requests to complete, and for another member to take over. */
const grace = 3000
const nothing = (): void => undefined
/** Callbacks for a request whose outcome the test does not need. */
const ignored: TallyContext = { applied: nothing, failed: nothing, readable: nothing }

/** The member's state at the moment when its stop ended. */
interface Stop {
  /** What `stopAndSave` reported. Undefined until the stop has ended. */
  outcome: string | undefined
  /** The index of the last applied log entry. */
  applied: number
  /** The member's list of numbers. */
  operations: readonly number[]
}

/** Begins to stop a member, which loses power as soon as it is done. The returned object is filled in at that time. */
function beginStop(cluster: TallyCluster, id: NodeId): Stop {
  const stop: Stop = { outcome: undefined, applied: 0, operations: [] }
  const member = cluster.present(id)
  const stopped = (outcome: string): void => {
    stop.outcome = outcome
    stop.applied = member.applied
    stop.operations = [...(cluster.machines.get(id)?.operations ?? [])]
    cluster.schedule.after(0, () => cluster.powerCut(id))
  }
  cluster.act(id, () => member.stopAndSave(grace, stopped))
  return stop
}

/** Stops a member, which must be down within `limit` milliseconds. */
function stopAndWait(cluster: TallyCluster, id: NodeId, limit = 60_000): Stop {
  const stop = beginStop(cluster, id)
  expect(cluster.run(limit, () => !cluster.isUp(id))).toBe(true)
  return stop
}

/** Starts a member without its peers, and returns the index of the snapshot that it loads. */
function snapshotAfterRestart(cluster: TallyCluster, id: NodeId): number {
  cluster.isolate(id)
  cluster.start(id)
  cluster.run(20_000, () => cluster.present(id).phase === 'running')
  return cluster.present(id).status.snapshot?.index ?? 0
}

function warnings(cluster: TallyCluster): string[] {
  return cluster.logs.filter((line) => line.includes('may not be saved'))
}

/**
 * Makes each snapshot of this member take about `duration` milliseconds. A member writes `piecesPerTurn` pieces of a
 * snapshot at a time, so this puts enough empty pieces before the real ones.
 */
function slowDownSnapshots(cluster: TallyCluster, id: NodeId, duration: number): void {
  const machine = cluster.machines.get(id)
  if (machine === undefined) throw new Error(`${id} has not started`)

  const snapshot = machine.snapshot.bind(machine)
  machine.snapshot = () => {
    const source = snapshot()
    let emptyPieces = duration * cluster.present(id).options.snapshots.piecesPerTurn
    return { next: () => (emptyPieces-- > 0 ? new Uint8Array(0) : source.next()), close: () => source.close() }
  }
}

function withHooks(hooks: MemberHooks<TallyContext>): TallyCluster {
  return new TallyCluster({}, (parts) => new Member({ ...parts, hooks }))
}

/** Starts the cluster, and appends the numbers 1 to 5. */
function started(cluster = new TallyCluster()): TallyCluster {
  cluster.startAll()
  cluster.puts(1, 5)
  return cluster
}

describe.each(['raft', 'multi-paxos'] as const)('with %s', (engine) => {
  test.each(['leader', 'follower'])('a %s that stops under load applies nothing after its snapshot', (role) => {
    const cluster = started(new TallyCluster({ engine }))
    const [writer = '', follower = ''] = cluster.followers()
    const id = role === 'leader' ? (cluster.leader() ?? '') : follower
    slowDownSnapshots(cluster, id, 20)

    const stop = beginStop(cluster, id)
    // Another member keeps writing for as long as the stop takes.
    for (let value = 6; value < 500 && cluster.isUp(id); value++) cluster.put(writer, value)

    expect(stop.outcome).toBe('stopped')
    expect(cluster.present(writer).applied).toBeGreaterThan(stop.applied)
    expect(snapshotAfterRestart(cluster, id)).toBe(stop.applied)
  })

  test('members that stop together right after a write all save that write', () => {
    const cluster = started(new TallyCluster({ engine }))
    const [lagging = ''] = cluster.followers()
    const leader = cluster.leader() ?? ''
    cluster.isolate(lagging)
    cluster.put(leader, 6)
    cluster.heal()

    const stops = cluster.members.map((id) => beginStop(cluster, id))
    expect(cluster.run(grace - 1, () => !cluster.members.some((id) => cluster.isUp(id)))).toBe(true)

    expect(stops.map(({ operations }) => operations.at(-1))).toEqual([6, 6, 6])
    expect(cluster.members.map((id) => snapshotAfterRestart(cluster, id))).toEqual(stops.map(({ applied }) => applied))
  })
})

test('a snapshot in progress is followed by one of the later entries', () => {
  const cluster = started()
  const [id = ''] = cluster.followers()
  slowDownSnapshots(cluster, id, 200)
  // Write until the member begins a regular snapshot. That snapshot is too early to contain the number 100.
  for (let value = 6; !cluster.present(id).snapshots.taker.busy; value++) cluster.put(id, value)
  cluster.put(id, 100)

  const stop = stopAndWait(cluster, id)

  expect(stop.operations.at(-1)).toBe(100)
  expect(snapshotAfterRestart(cluster, id)).toBe(stop.applied)
})

test('a snapshot may take much longer than the grace period', () => {
  const cluster = started(new TallyCluster({ nodes: ['a'] }))
  slowDownSnapshots(cluster, 'a', 15_000)

  const stop = stopAndWait(cluster, 'a')

  expect(stop.outcome).toBe('stopped')
  expect(snapshotAfterRestart(cluster, 'a')).toBe(stop.applied)
})

test('a member without a quorum saves its state although a request is outstanding', () => {
  const cluster = started()
  const id = cluster.leader() ?? ''
  cluster.isolate(id)
  cluster.act(id, () => cluster.present(id).submit(tallyOperation(6), ignored))

  const stop = stopAndWait(cluster, id, grace + 100)

  expect(snapshotAfterRestart(cluster, id)).toBe(stop.applied)
})

test('the last member of a cluster does not wait for the grace period', () => {
  const cluster = started()
  const [id = '', other = ''] = cluster.followers()
  cluster.kill(cluster.leader() ?? '')
  cluster.kill(other)

  const stop = stopAndWait(cluster, id, grace / 2)

  expect(snapshotAfterRestart(cluster, id)).toBe(stop.applied)
})

test('a member whose disk hangs gives up with a warning', () => {
  const cluster = started()
  const [id = ''] = cluster.followers()
  cluster.node(id).diskStalledUntil = 1e9

  const stop = stopAndWait(cluster, id)

  expect(stop.outcome).toBe('stalled')
  expect(warnings(cluster)).toEqual([expect.stringContaining('the disk does not respond')])
})

test('a member whose disk is full gives up with a warning, and loses nothing', () => {
  const cluster = started(new TallyCluster({ nodes: ['a'] }))
  const { faults } = cluster.node('a').disk
  faults.capacity = 0

  const stop = stopAndWait(cluster, 'a', grace)
  faults.capacity = undefined
  cluster.startAll()

  expect(stop.outcome).toBe('stopped')
  expect(warnings(cluster)).toHaveLength(1)
  expect(cluster.read('a')).toEqual([1, 2, 3, 4, 5])
})

// Through these hooks, the application says that no entry is worth saving, or that a restart should replay the log.
test.each([
  ['has run no new command', { lastCommandIndex: () => 0 }],
  ['defers its saves', { defersSaving: () => true }],
])('a member that %s takes no snapshot', (_, hooks) => {
  const cluster = started(withHooks(hooks))

  stopAndWait(cluster, 'a')

  expect(snapshotAfterRestart(cluster, 'a')).toBe(0)
  expect(warnings(cluster)).toEqual([])
})

test('a lagging peer catches up from the log after the others have restarted', () => {
  const cluster = started()
  cluster.kill('c')
  cluster.run(2000, () => cluster.leader() !== undefined)
  cluster.puts(6, 8)

  for (const id of ['a', 'b']) {
    stopAndWait(cluster, id)
    cluster.start(id)
    cluster.run(1000)
  }
  cluster.start('c')

  expect(cluster.agree()).toBe(true)
  expect(cluster.logs.filter((line) => line.includes('installed a snapshot'))).toEqual([])
})

test('a PBFT member stops without a snapshot of its own, and loses nothing', () => {
  const cluster = started(new TallyCluster({ engine: 'pbft' }))

  const stop = stopAndWait(cluster, 'b', grace / 2)
  cluster.start('b')

  expect(stop.outcome).toBe('stopped')
  expect(cluster.read('b')).toEqual([1, 2, 3, 4, 5])
})
