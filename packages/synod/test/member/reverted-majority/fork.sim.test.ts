import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import type { NodeId } from '../../../src/core/index.ts'
import { VolumeCluster } from '../../fixtures/member/volume-cluster.ts'

// If a majority is started on older copies of its volumes, and nobody notices, it goes on without the writes of the
// newest copy. The history has then _forked_, and the member with that copy must not join the others.
//
// Here a and b are restored, and c keeps its directory. The writes from 100 on are lost, and those from 200 on are new.

interface ForkOptions {
  readonly lost?: number
  readonly fresh?: number
  /** The time between the last lost write and the failure. After five seconds, c knows that a and b are reverted. */
  readonly idleMs?: number
  /** Whether there is an election after the copies are made. Both histories then use its term. */
  readonly repeatsTerm?: boolean
  readonly watermarks?: boolean
  readonly sendsSummary?: boolean
}

/** Returns a cluster in which a and b have gone on without c, which is stopped. */
function forked(engine: EngineName, options: ForkOptions = {}): VolumeCluster {
  const { fresh = 2 } = options
  const cluster = restored(engine, options)
  cluster.start('a')
  cluster.start('b')
  cluster.run(2000)
  cluster.puts(200, 199 + fresh)
  cluster.run(200)
  return cluster
}

/** Returns a cluster that is stopped, after the volumes of a and b were put back. */
function restored(engine: EngineName, options: ForkOptions): VolumeCluster {
  const { lost = 3, idleMs = 6000, repeatsTerm = false, watermarks = true, sendsSummary = true } = options
  const cluster = new VolumeCluster({ engine, watermarks, sendsSummary, snapshotEntries: 30, keepEntries: 3 })
  cluster.startAll()
  cluster.puts(1, 2)
  cluster.run(6000)
  cluster.copyVolume('a')
  cluster.copyVolume('b')

  if (repeatsTerm) changeLeader(cluster)
  cluster.puts(100, 99 + lost)
  cluster.run(idleMs)
  cluster.restoreVolumes()
  return cluster
}

function changeLeader(cluster: VolumeCluster): void {
  const leader = cluster.leader() ?? 'a'
  cluster.act(leader, () => cluster.runningMember(leader).transfer())
  cluster.run(500)
}

function newWritesAt(cluster: VolumeCluster, id: NodeId): number[] {
  return cluster.machines.get(id)?.operations.filter((value) => value >= 200) ?? []
}

/** Checks that c has halted without a write of the others, and that those still serve. */
function expectOnlyCToHalt(cluster: VolumeCluster): void {
  expect(cluster.node('c').halted?.code).toBe('forked')
  expect(newWritesAt(cluster, 'c')).toEqual([])
  expect(cluster.put('a', 999)).toBeTypeOf('number')
  expect(cluster.read('b')).not.toContain(100)
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each([
    { history: 'is longer', lost: 2, fresh: 8 },
    { history: 'is shorter', lost: 8, fresh: 1 },
    { history: 'has no write yet', fresh: 0 },
    { history: 'has the same term', lost: 6, fresh: 2, repeatsTerm: true },
    { history: 'began too recently for the watermarks', lost: 2, fresh: 8, idleMs: 200 },
    { history: 'is compacted', lost: 1, fresh: 100 },
    { history: 'has the same term, and both are compacted', lost: 70, fresh: 100, repeatsTerm: true },
  ])('the returning member halts, and the others continue, if their history $history', (options) => {
    const cluster = forked(engine, options)

    cluster.start('c')
    cluster.run(2000)

    expectOnlyCToHalt(cluster)
    expect(cluster.hasLogged('error member c has committed other entries')).toBe(true)
  })

  test('a compacted fork is found after the others have restarted', () => {
    const cluster = forked(engine, { lost: 1, fresh: 100 })
    cluster.restart('a')
    cluster.restart('b')
    cluster.run(2000)

    cluster.start('c')
    cluster.run(2000)

    expectOnlyCToHalt(cluster)
  })

  test('a member that has joined from a snapshot knows the history before it', () => {
    const cluster = forked(engine, { lost: 1, fresh: 100 })
    cluster.change('a', { type: 'addLearner', id: 'd', contact: '' })
    cluster.add('d')
    cluster.start('d')
    cluster.run(3000)
    cluster.restart('d')
    cluster.run(1000)

    expect(cluster.hasLogged('d info installed a snapshot')).toBe(true)
    expect(cluster.runningMember('d').logSummary()).toEqual(cluster.runningMember('a').logSummary())
  })

  test('a member that has halted stays out, and its files do not change', () => {
    const cluster = forked(engine)
    cluster.start('c')
    cluster.run(2000)
    const files = cluster.node('c').disk.copy()

    for (const id of cluster.members) cluster.kill(id)
    cluster.start('c')
    cluster.run(2000)

    expect(cluster.node('c').halted?.code).toBe('forked')
    expect(cluster.node('c').halted?.message).toContain('Keep its directory')
    expect(cluster.node('c').disk.copy()).toEqual(files)
  })

  test('the name of a restore does not join the two histories', () => {
    const cluster = forked(engine, { lost: 6, fresh: 2, repeatsTerm: true })

    cluster.startNaming('today')
    cluster.run(8000)

    expect(cluster.hasRecovered).toBe(false)
    expect(cluster.node('c').halted?.code).toBe('forked')
    expect(cluster.isUp('a') && cluster.isUp('b')).toBe(true)
  })

  test('two members that differ both keep running while neither has a quorum', () => {
    const cluster = forked(engine)
    cluster.kill('b')

    cluster.start('c')
    cluster.run(4000)

    expect(cluster.isUp('a') && cluster.isUp('c')).toBe(true)
    expect(cluster.leader()).toBeUndefined()
    expect(cluster.hasLogged('c error member a has committed other entries')).toBe(true)
  })

  test('a fork that begins after the handshakes is found', () => {
    const cluster = restored(engine, { lost: 3, idleMs: 150 })
    // Without its watermarks, c cannot show the others that they were reverted.
    const files = new Map(cluster.node('c').disk.copy())
    files.delete('watermarks')
    cluster.node('c').disk.revert(files)
    for (const id of cluster.members) cluster.start(id)
    cluster.runUntil(cluster.now + 1000, () => cluster.members.every((id) => cluster.node(id).welcomedBy.size === 2))

    // The connections stay open, but c is not heard while the others elect a leader and write.
    for (const link of ['a>c', 'b>c', 'c>a', 'c>b']) cluster.cut.add(link)
    cluster.run(2000)
    cluster.puts(200, 208)
    cluster.cut.clear()
    cluster.run(3000)

    expect(newWritesAt(cluster, 'c')).toEqual([])
    expect(cluster.runningMember('a').recoveryObstacle).toContain('member c has committed other entries')
  })

  test('a member that does not know its last write to be committed does not continue it with theirs', () => {
    const cluster = forked(engine, { lost: 1, fresh: 4, idleMs: 0, repeatsTerm: true })

    cluster.start('c')
    cluster.run(3000)

    const hasLostWrite = cluster.missingAt('c', [100]).length === 0
    expect(hasLostWrite && newWritesAt(cluster, 'c').length > 0).toBe(false)
  })

  test.each(['is missing', 'is damaged', 'is older than the snapshot'])('nobody halts if a summary %s', (problem) => {
    const cluster = new VolumeCluster({ engine, snapshotEntries: 30 })
    cluster.startAll()
    cluster.puts(1, 40)
    const older = cluster.node('c').disk.copy().get('log-summary') ?? expect.unreachable()
    changeLeader(cluster)
    cluster.puts(41, 120)
    cluster.kill('c')

    const files = new Map(cluster.node('c').disk.copy())
    if (problem === 'is missing') files.delete('log-summary')
    else files.set('log-summary', problem === 'is damaged' ? older.slice(0, -1) : older)
    cluster.node('c').disk.revert(files)
    cluster.start('c')
    cluster.run(2000)
    cluster.restart('c')
    cluster.run(2000)

    expect(cluster.read('c')).toHaveLength(120)
    expect(cluster.hasLogged('has committed other entries')).toBe(false)
  })

  describe('beside members that send no summary', () => {
    test.each([
      { log: 'longer', lost: 2, fresh: 10 },
      { log: 'shorter', lost: 10, fresh: 1 },
    ])("the member with the newest copy halts as forked if the leader's log is $log", ({ lost, fresh }) => {
      const cluster = forked(engine, { lost, fresh, watermarks: false })

      cluster.startAccepting(['c'])
      cluster.operate(1000)

      expect(cluster.node('c').halted?.code).toBe('forked')
      // A Multi-Paxos leader may have met one of c's values, and halted too. Its next start succeeds.
      for (const id of ['a', 'b']) if (!cluster.isUp(id)) cluster.restart(id)
      expect(cluster.takesWrites(3000)).toBe(true)
    })

    test('a recovery does not join members that have committed different entries', () => {
      const cluster = forked(engine, { lost: 8, fresh: 1, sendsSummary: false })

      cluster.startNaming('today')
      cluster.operate(8000)

      expect(cluster.hasRecovered).toBe(false)
      expect(cluster.hasLogged('has committed other entries')).toBe(true)
    })
  })
})

test.each([
  { theirs: 'decided', idleMs: 500 },
  { theirs: 'undecided', idleMs: 0 },
])('Raft does not take undecided entries of the lost history for $theirs ones with the same term', ({ idleMs }) => {
  const cluster = new VolumeCluster({ engine: 'raft' })
  cluster.startAll()
  const first = cluster.leader() ?? 'a'
  const [returning = 'b', third = 'c'] = cluster.members.filter((id) => id !== first)
  cluster.run(6000)
  cluster.copyVolume(first)
  cluster.copyVolume(third)

  // The next leader fills its log with entries that it never decides.
  cluster.act(first, () => cluster.runningMember(first).transfer(returning))
  cluster.run(150)
  cluster.proposeUnheard(returning, 4)
  cluster.restoreVolumes()
  cluster.cut.clear()

  // The restored members decide one write in the same term. A restart forgets that, unless they were idle since.
  cluster.start(first)
  cluster.start(third)
  cluster.run(2000)
  cluster.puts(200, 200)
  cluster.run(idleMs)

  // By index and term, the two logs look alike, so either member could win an election and continue the other's.
  const { lastIndex } = cluster.runningMember(first).status
  cluster.kill(third)
  cluster.restart(first)
  cluster.start(returning)
  cluster.run(3000)

  expect(cluster.runningMember(first).status.lastIndex).toBe(lastIndex)
  expect(cluster.hasLogged(`member ${first} has committed other entries`)).toBe(true)
})
