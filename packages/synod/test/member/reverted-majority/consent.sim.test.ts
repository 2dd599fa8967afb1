import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { present, type NodeId } from '../../../src/core/index.ts'
import { tallyOperation } from '../../../src/testing/tally-machine.ts'
import { VolumeCluster } from '../../fixtures/member/volume-cluster.ts'

// If most members are _reverted_ to older copies of their volumes, their peers cannot repair them. The cluster then
// continues only if the operator starts every voter with the option `acceptRevertedMajority`, and only if that is safe.
//
// A member notices its revert when a peer remembers that its journal had got further. Such a position is called a
// _watermark_, and is saved every 5 seconds. The tests use these methods of the cluster:
//
// - `copyVolumes` copies disks one after the other during writes, by default more than 5 seconds apart.
// - `restoreVolumes` stops all members, and puts the copies back.
// - `startAccepting` restarts members with the option, by default all voters.
// - `operate(ms)` runs the cluster with writes. `takesWrites(ms)` returns whether one is acknowledged in that time.
// - `hasRecovered` says whether the voters have used the option to elect the best remaining log.
// - `missingAt(id, writes)` returns the writes that a member has not applied.

/** Stops a member, and deletes its snapshot files. Its journal still shows how far its log had reached. */
function loseSnapshots(cluster: VolumeCluster, id: NodeId): void {
  cluster.kill(id)
  const { disk } = cluster.node(id)
  const others = [...disk.copy()].filter(([name]) => !name.startsWith('snapshot-'))
  disk.revert(new Map(others))
}

/** A write whose bytes are easy to find in a journal. */
const marker = 0x7e_d1_ca_fe

/** Stops a member, and changes one byte in its journal's record of the write `marker`. */
function corruptMarker(cluster: VolumeCluster, id: NodeId): void {
  cluster.kill(id)
  const { disk } = cluster.node(id)
  for (const [name, bytes] of disk.copy()) {
    const offset = Buffer.from(bytes).indexOf(tallyOperation(marker))
    if (offset >= 0) disk.corrupt(name, offset)
  }
}

/** Starts the voters a, b and c. */
function started(engine: EngineName): VolumeCluster {
  const cluster = new VolumeCluster({ engine })
  cluster.startAll()
  return cluster
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('restored members name the option, and continue once every voter runs with it', () => {
    const cluster = started(engine)
    // The copies are far enough apart for each to reveal that the earlier ones are outdated.
    cluster.copyVolumes(['a', 'b', 'c'])
    // c's copy is the last one, so it has all of these writes.
    const newest = [...present(cluster.machines.get('c'), 'c runs').operations]
    cluster.operate(300)
    cluster.restoreVolumes()

    for (const id of cluster.members) cluster.start(id)
    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasLogged('a warn the repair is waiting for the operator')).toBe(true)

    cluster.startAccepting(['a', 'c'])
    expect(cluster.takesWrites(5000)).toBe(false)
    expect(cluster.hasLogged('waits until these voters run and accept it too: b')).toBe(true)

    cluster.startAccepting(['b'])
    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.runUntilAgreed()).toBe(true)
    for (const id of cluster.members) {
      expect(cluster.missingAt(id, newest)).toEqual([])
      expect(cluster.hasLogged(`${id} warn the cluster has recovered from a reverted majority`)).toBe(true)
    }
  })

  test('the option does nothing if the others can repair a member, or one is missing', () => {
    const cluster = started(engine)
    // Only a is reverted, so b and c can repair it.
    cluster.copyVolumes(['a'])
    cluster.operate(6000)
    cluster.restoreVolumes()

    cluster.startAccepting()
    cluster.operate(4000)

    // With c missing, a and b elect a leader in the ordinary way.
    cluster.kill('c')
    cluster.startAccepting(['a', 'b'])

    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.hasRecovered).toBe(false)
    cluster.run(500)
    expect(cluster.missingAt('a', cluster.acknowledged)).toEqual([])
  })

  test('members that have all lost their snapshots do not continue with an empty state', () => {
    const cluster = started(engine)
    cluster.operate(4000)
    for (const id of cluster.members) loseSnapshots(cluster, id)

    cluster.startAccepting()

    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasRecovered).toBe(false)
  })

  test('two damaged voters do not elect a third that was far behind', () => {
    const cluster = started(engine)
    cluster.operate(500)
    cluster.kill('c')
    cluster.operate(5000)
    loseSnapshots(cluster, 'a')
    loseSnapshots(cluster, 'b')

    cluster.startAccepting()

    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasRecovered).toBe(false)
    expect(cluster.hasLogged('a error this member is damaged rather than reverted')).toBe(true)
  })

  test('two voters with a hole in the journal do not drop the writes that follow it', () => {
    const cluster = new VolumeCluster({ engine, snapshotEntries: 100_000 })
    cluster.startAll()
    cluster.operate(500)
    cluster.kill('c')
    cluster.takesWrites(2000)
    cluster.put(present(cluster.leader(), 'a and b elect a leader'), marker)
    cluster.operate(500)
    corruptMarker(cluster, 'a')
    corruptMarker(cluster, 'b')

    cluster.startAccepting()

    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasLogged('a error this member is damaged rather than reverted')).toBe(true)
  })

  test('two damaged voters do not elect a deposed leader, although its log is the longest', () => {
    const cluster = started(engine)
    cluster.operate(4000)
    const deposed = present(cluster.leader(), 'the cluster has a leader')
    const others = cluster.followers()
    cluster.proposeUnheard(deposed, 8)
    cluster.kill(deposed)
    cluster.heal()
    cluster.run(3000, () => cluster.leader() !== undefined)
    cluster.put(present(cluster.leader(), 'the others elect a leader'), marker)
    for (const id of others) loseSnapshots(cluster, id)

    cluster.startAccepting()

    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasLogged('error this member is damaged rather than reverted')).toBe(true)
  })

  test('two damaged voters elect a third that has all their entries', () => {
    const cluster = started(engine)
    cluster.operate(4000)
    cluster.run(500)
    loseSnapshots(cluster, 'a')
    loseSnapshots(cluster, 'b')

    cluster.startAccepting()

    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.missingAt('a', cluster.acknowledged)).toEqual([])
  })

  test('a recovery does not wait for a voter that was removed before the copies were made', () => {
    // Without a snapshot, the change of voters stays in the log.
    const cluster = new VolumeCluster({ engine, nodes: ['a', 'b', 'c', 'd'], snapshotEntries: 100_000 })
    cluster.startAll()
    cluster.operate(500)
    expect(cluster.change('a', { type: 'remove', id: 'd' })).toHaveProperty('membership')
    cluster.operate(1000)
    cluster.kill('d')
    cluster.copyVolumes(['a', 'b', 'c'], { apartMs: 400 })
    cluster.restoreVolumes()

    cluster.startAccepting(['a', 'b', 'c'])

    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.hasRecovered).toBe(true)
  })

  test('without a name, a member says that its wait is limited, and when it is over', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b', 'c'], { apartMs: 0 })
    cluster.restoreVolumes()

    cluster.startAccepting(['a', 'b'])

    expect(cluster.takesWrites(6000)).toBe(true)
    expect(cluster.hasLogged('waits at most 10 election timeouts')).toBe(true)
    expect(cluster.hasLogged('is trying an ordinary election without them')).toBe(true)
    expect(cluster.hasLogged('waits until these voters run')).toBe(false)
  })

  test('the list of missing voters is logged again when it changes', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b', 'c'], { apartMs: 0 })
    cluster.restoreVolumes()

    cluster.startAccepting(['a'])
    cluster.operate(1000)
    expect(cluster.hasLogged('do not accept a recovery: b, c.')).toBe(true)

    cluster.startAccepting(['b'])
    cluster.operate(1000)
    const linesOfA = cluster.logs.filter((line) => line.includes('a warn there is no leader'))
    expect(linesOfA).toHaveLength(2)
    expect(linesOfA[1]).toContain('do not accept a recovery: c.')
  })
})

test('PBFT refuses the option', () => {
  const cluster = new VolumeCluster({ engine: 'pbft' })

  expect(() => cluster.startAccepting()).toThrow('this engine cannot recover from a reverted majority')
})
