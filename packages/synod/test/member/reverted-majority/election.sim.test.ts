import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { generationOf, present, type NodeId } from '../../../src/core/index.ts'
import { isEngineFrame } from '../../fixtures/member/frames.ts'
import { VolumeCluster } from '../../fixtures/member/volume-cluster.ts'

// If most members are _reverted_ to older copies of their volumes, and run with the option `acceptRevertedMajority`,
// they hold a _recovery election_. The cluster continues from the newest copy.
//
// A member notices its revert when a peer remembers that its journal had got further. Such a position is called a
// _watermark_, and is saved every 5 seconds. The copies here are taken closer together than that, so the watermarks
// cannot show which copy is the newest, and the election must find it.
//
// The tests use these methods:
//
// - `copyVolumes` copies disks one after the other during writes, so the last copy is the newest.
// - `restoreVolumes` stops all members, and puts the copies back.
// - `startAccepting` restarts members with the option, by default all voters.
// - `operate(ms)` runs the cluster with writes. `takesWrites(ms)` returns whether one is acknowledged in that time.
// - `hasRecovered` says whether a recovery election has been held.
// - `missingAt(id, writes)` returns the writes that a member has not applied.

/** Starts the voters a, b and c. */
function started(engine: EngineName, seed = 1): VolumeCluster {
  const cluster = new VolumeCluster({ engine, seed })
  cluster.startAll()
  return cluster
}

/** Restores copies that the watermarks cannot tell apart, of which only c's has the last writes. */
function withNewestCopyAtC(engine: EngineName, seed?: number): VolumeCluster {
  const cluster = started(engine, seed)
  cluster.copyVolumes(['a', 'b'], { apartMs: 0 })
  cluster.operate(200)
  cluster.copyVolume('c')
  cluster.restoreVolumes()
  return cluster
}

/**
 * Begins a recovery, and stops c at a dangerous moment: a and b are not under repair, and yet they lack some of c's
 * writes, which are returned as `newest`. If a and b elected a leader without c, those writes would be lost.
 */
function crashHolderOfNewestCopy(engine: EngineName, moment: string): { cluster: VolumeCluster; newest: number[] } {
  // With some seeds, c's entries are already on their way.
  for (let seed = 1; seed <= 20; seed++) {
    const cluster = withNewestCopyAtC(engine, seed)
    cluster.startAccepting()

    const hasReachedMoment = (id: NodeId): boolean => {
      const status = cluster.member(id)?.status
      // A term's generation counts recoveries. It is 0 until the member enters the term of a recovery election.
      const hasVoted = generationOf(status?.term ?? 0) > 0
      return hasVoted && (moment === 'voted' || status?.leader !== undefined)
    }
    expect(cluster.run(5000, () => hasReachedMoment('a') && hasReachedMoment('b'))).toBe(true)

    const newest = [...present(cluster.machines.get('c'), 'c runs').operations]
    cluster.kill('c')
    cluster.run(50)

    const isInDanger = (id: NodeId): boolean =>
      !cluster.runningMember(id).status.repairing && cluster.missingAt(id, newest).length > 0
    const hasOtherLeader = cluster.leader() !== undefined
    if (isInDanger('a') && isInDanger('b') && !hasOtherLeader) return { cluster, newest }
  }
  throw new Error('no seed leads to the dangerous moment')
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('copies that are too close for the watermarks still continue from the newest', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b', 'c'], { apartMs: 400 })
    cluster.restoreVolumes()

    // a and b are a majority, and get a head start. But c has the newest copy.
    cluster.startAccepting(['a', 'b'])
    cluster.operate(1500)
    cluster.startAccepting(['c'])

    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.hasRecovered).toBe(true)
    expect(cluster.runUntilAgreed()).toBe(true)
  })

  test('a recovery election needs the vote of every voter', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b', 'c'], { apartMs: 400 })
    cluster.restoreVolumes()
    // Drop the engine's messages to and from c, and so its vote. Its other messages, such as reports, still arrive.
    cluster.onFrame = (from, to, frame) => {
      const isDropped = (from === 'c' || to === 'c') && isEngineFrame(frame)
      return !isDropped
    }

    cluster.startAccepting()

    // The recovery election begins, but does not complete.
    expect(cluster.takesWrites(2500)).toBe(false)
    expect(cluster.hasLogged('electing the best log that is left')).toBe(true)
    expect(cluster.hasRecovered).toBe(false)
  })

  // Under Raft, c wins the recovery election, so the others can hear from it as the leader before they have its log.
  // Multi-Paxos has no such moment: any member can win, and the winner has c's log before the others hear from it.
  const moments = engine === 'raft' ? ['voted', 'heard from it'] : ['voted']
  test.each(moments)('the others wait for the newest copy if its member crashes once they have %s', (moment) => {
    const { cluster, newest } = crashHolderOfNewestCopy(engine, moment)

    expect(cluster.takesWrites(4500)).toBe(false)
    cluster.start('c')

    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.missingAt('a', newest)).toEqual([])
  })

  test('the winner of the recovery keeps leading while its peers are replaced', () => {
    const cluster = started(engine)
    cluster.copyVolumes(['a', 'b', 'c'], { apartMs: 400 })
    cluster.restoreVolumes()
    cluster.startAccepting()
    cluster.takesWrites(5000)
    const leader = present(cluster.leader(), 'the recovery has a winner')
    const { term } = cluster.runningMember(leader).status

    // Replace each follower with a new voter.
    for (const old of cluster.followers()) {
      const id = `after-${old}`
      cluster.change(leader, { type: 'addVoter', id, contact: '' })
      cluster.add(id)
      cluster.start(id)
      cluster.operate(1500)
      expect(cluster.change(leader, { type: 'remove', id: old })).toHaveProperty('membership')
    }

    // The unchanged term shows that there was no further election.
    expect(cluster.takesWrites(1000)).toBe(true)
    expect(cluster.runningMember(leader).status.term).toBe(term)
  })
})
