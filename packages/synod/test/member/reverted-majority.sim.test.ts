import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { generationOf, present, type NodeId } from '../../src/core/index.ts'
import { VolumeCluster } from '../fixtures/member/volume-cluster.ts'

// Goal: with the operator's consent, a cluster continues after its volumes were restored, and otherwise says what it
// needs. Method: whole members in the simulator. reverted-majority-campaign.sim.test.ts draws the other cases.
//
// A member's peers remember a _watermark_, which says how far it has synced its journal. From that, the member notices
// that it runs on an older copy of its volume, which is called a _revert_. Its peers normally repair it. If a majority
// is reverted, the members need the option `acceptRevertedMajority`, and then hold a _recovery election_.
//
// - `copyVolumes(ids, spacingMs)` copies the disks one after the other, during writes. Watermarks are saved every 5
//   seconds. The default spacing is longer, so that a later copy reveals the revert of an earlier one.
// - `restoreVolumes` stops all members, and puts the copies back.
// - `startAccepting` restarts members with the option, by default all of them.
// - `operate(ms)` runs the cluster with writes. `takesWrites(ms)` does so until one is acknowledged, if any is.
// - `missingAt(id, writes)` returns the writes that the member has not applied.

const recoveredLine = 'the cluster has recovered from a reverted majority'

function started(engine: EngineName, nodes?: readonly NodeId[]): VolumeCluster {
  const cluster = new VolumeCluster({ engine, ...(nodes && { nodes }) })
  cluster.startAll()
  return cluster
}

function withLearner(engine: EngineName): VolumeCluster {
  const cluster = started(engine)
  cluster.change('a', { type: 'addLearner', id: 'd', contact: '' })
  cluster.add('d')
  cluster.start('d')
  return cluster
}

/** Restores copies that the watermarks cannot tell apart, of which only c's has the last writes. */
function withNewestCopyAtC(engine: EngineName): VolumeCluster {
  const cluster = started(engine)
  cluster.copyVolumes(['a', 'b'], 0)
  cluster.operate(200)
  cluster.copyVolume('c')
  cluster.restoreVolumes()
  return cluster
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('restored members name the option, and continue once every voter runs with it', () => {
    const cluster = started(engine)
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
    expect(cluster.agree()).toBe(true)
    for (const id of cluster.members) {
      expect(cluster.missingAt(id, newest)).toEqual([])
      expect(cluster.hasLogged(`${id} warn ${recoveredLine}`)).toBe(true)
    }
  })

  test('copies that are too close for the watermarks still continue from the newest', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b', 'c'], 400)
    cluster.restoreVolumes()

    cluster.startAccepting(['a', 'b'])
    cluster.operate(1500)
    cluster.startAccepting(['c'])

    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.hasRecovered).toBe(true)
    expect(cluster.agree()).toBe(true)
  })

  test('a recovery election needs the vote of every voter', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b', 'c'], 400)
    cluster.restoreVolumes()
    // The first byte after a frame's header is 0 for an engine's message, so c's reports still arrive.
    cluster.onFrame = (from, to, frame) => (from !== 'c' && to !== 'c') || frame[12] !== 0

    cluster.startAccepting()

    expect(cluster.takesWrites(2500)).toBe(false)
    expect(cluster.hasLogged('electing the best log that is left')).toBe(true)
    expect(cluster.hasRecovered).toBe(false)
  })

  // Under Raft, c wins the recovery election, so the others can hear from it as the leader before they have its log.
  // Multi-Paxos has no such moment: any member can win, and the winner has c's log before the others hear from it.
  const moments = engine === 'raft' ? ['voted', 'heard from it'] : ['voted']
  test.each(moments)('the others wait for the newest copy if its member crashes once they have %s', (moment) => {
    const cluster = withNewestCopyAtC(engine)
    cluster.startAccepting()

    const hasReachedMoment = (id: NodeId): boolean => {
      const status = cluster.member(id)?.status
      // A term's generation is 0 until the first recovery election.
      const hasVoted = generationOf(status?.term ?? 0) > 0
      return hasVoted && (moment === 'voted' || status?.leader !== undefined)
    }
    for (let ms = 0; ms < 5000 && !(hasReachedMoment('a') && hasReachedMoment('b')); ms++) cluster.run(1)

    // No follower is under repair, and yet a lacks some of c's writes.
    const newest = [...present(cluster.machines.get('c'), 'c runs').operations]
    expect(cluster.followers().filter((id) => cluster.present(id).status.repairing)).toEqual([])
    expect(cluster.missingAt('a', newest)).not.toEqual([])

    cluster.kill('c')
    expect(cluster.takesWrites(4500)).toBe(false)
    cluster.start('c')

    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.agree()).toBe(true)
    expect(cluster.missingAt('a', newest)).toEqual([])
  })

  test('the winner of the recovery keeps leading while its peers are replaced', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b', 'c'], 400)
    cluster.restoreVolumes()
    cluster.startAccepting()
    cluster.takesWrites(5000)
    const leader = present(cluster.leader(), 'the recovery has a winner')
    const { term } = cluster.present(leader).status

    for (const old of cluster.followers()) {
      const id = `after-${old}`
      cluster.change(leader, { type: 'addVoter', id, contact: '' })
      cluster.add(id)
      cluster.start(id)
      cluster.operate(1500)
      expect(cluster.change(leader, { type: 'remove', id: old })).toHaveProperty('membership')
    }

    expect(cluster.takesWrites(1000)).toBe(true)
    expect(cluster.present(leader).status.term).toBe(term)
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

  test('members that have committed different entries do not continue', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b'], 0)
    cluster.operate(6000)
    cluster.restoreVolumes()
    // Only c knows watermarks beyond the copies. Without c, a and b cannot notice their revert, and commit new writes.
    cluster.start('a')
    cluster.start('b')
    cluster.operate(1500)

    cluster.startAccepting()

    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasLogged('has committed other entries than this member')).toBe(true)
  })

  test('members that have all lost their snapshots do not continue with an empty state', () => {
    const cluster = started(engine)
    cluster.operate(4000)
    for (const id of cluster.members) {
      cluster.kill(id)
      const { disk } = cluster.node(id)
      const others = [...disk.copy()].filter(([name]) => !name.startsWith('snapshot-'))
      disk.revert(new Map(others))
    }

    cluster.startAccepting()

    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasRecovered).toBe(false)
  })

  test('a learner with an older copy follows the recovered cluster', () => {
    const cluster = withLearner(engine)
    cluster.copyVolumes(['d', 'a', 'b', 'c'], 400)
    cluster.restoreVolumes()

    cluster.startAccepting(['a', 'b', 'c', 'd'])
    cluster.operate(3000)
    cluster.run(1000)

    expect(cluster.hasRecovered).toBe(true)
    expect(cluster.machines.get('d')?.operations).toEqual(cluster.machines.get('a')?.operations)
  })

  test('a learner with the newest copy halts at each start, and the voters continue', () => {
    const cluster = withLearner(engine)
    cluster.copyVolumes(['a', 'b', 'c', 'd'], 400)
    cluster.restoreVolumes()

    cluster.startAccepting(['a', 'b', 'c', 'd'])
    for (let starts = 0; starts < 2; starts++) {
      cluster.operate(2000)
      expect(cluster.node('d').halted?.message).toContain('may have discarded writes that this learner has applied')
      cluster.restart('d')
    }

    expect(cluster.takesWrites(1000)).toBe(true)
  })

  test('a repair does not wait for a learner that has never run', () => {
    const cluster = started(engine)
    cluster.change('a', { type: 'addLearner', id: 'd', contact: '' })
    cluster.copyVolumes(['a'])
    cluster.operate(6000)
    cluster.restoreVolumes()

    for (const id of cluster.members) cluster.start(id)

    expect(cluster.operate(5000, () => cluster.hasLogged('a info repair complete'))).toBe(true)
  })
})

test('PBFT refuses the option', () => {
  const cluster = new VolumeCluster({ engine: 'pbft' })

  expect(() => cluster.startAccepting()).toThrow('this engine cannot recover from a reverted majority')
})
