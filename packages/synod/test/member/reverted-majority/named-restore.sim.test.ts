import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../../src/assembly/names/index.ts'
import { generationOf, present, type NodeId } from '../../../src/core/index.ts'
import { restoresIn } from '../../../src/member/membership/contact.ts'
import { isLearnRequest } from '../../fixtures/member/frames.ts'
import { VolumeCluster } from '../../fixtures/member/volume-cluster.ts'

// The option `acceptRevertedMajority` may name one restore of the members' volumes. While the name is new, the voters
// wait for each other without limit, and then always hold a recovery election. They record the name afterwards.
//
// consent.sim.test.ts explains the cluster's methods. `startNaming(name, ids)` restarts members with a name, by default
// all voters. An unnamed consent would stop waiting after 3 seconds.

/** Starts the voters a, b and c, and lets them write. */
function started(engine: EngineName): VolumeCluster {
  const cluster = new VolumeCluster({ engine })
  cluster.startAll()
  cluster.operate(300)
  return cluster
}

/** Copies all volumes at the same instant, and restores them after further writes. No member can notice that. */
function restoreUnnoticed(cluster: VolumeCluster): void {
  cluster.copyVolumes(['a', 'b', 'c'], { apartMs: 0 })
  cluster.operate(200)
  cluster.restoreVolumes()
}

/** Returns a cluster that has recovered from the restore `first`, and whose members still run with that name. */
function recovered(engine: EngineName): VolumeCluster {
  const cluster = started(engine)
  restoreUnnoticed(cluster)
  cluster.startNaming('first')
  cluster.takesWrites(5000)
  cluster.operate(500)
  return cluster
}

/** The generation of a member's term. Each recovery election raises it. */
function generationAt(cluster: VolumeCluster, id: NodeId): number {
  return generationOf(cluster.runningMember(id).status.term)
}

/** The names in all members' metadata, according to the log of one member. */
function recordedAt(cluster: VolumeCluster, id: NodeId): string[] {
  const contacts = Object.values(cluster.runningMember(id).status.membership.contacts)
  return [...new Set(contacts.flatMap(restoresIn))]
}

/** Begins a recovery with the name `first`, and stops all members when only one has the record. Returns its ID. */
function crashAfterFirstRecord(cluster: VolumeCluster): NodeId {
  cluster.startNaming('first')
  // Let the supervisor restart the members that notice their revert.
  cluster.operate(200)
  const hasRecord = (id: NodeId): boolean => cluster.isUp(id) && recordedAt(cluster, id).length > 0
  cluster.run(5000, () => cluster.members.some(hasRecord))
  const holder = present(cluster.members.find(hasRecord), 'a member has the record')

  // The holder's disk gets time to store the record, and the others never receive it.
  for (const id of cluster.members) if (id !== holder) cluster.powerCut(id)
  cluster.run(200)
  cluster.kill(holder)
  return holder
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  /** Restores copies of which only c's has the last writes, and returns those writes. */
  function restoreNewestAtC(cluster: VolumeCluster): number[] {
    cluster.copyVolumes(['a', 'b'], { apartMs: 0 })
    cluster.operate(500)
    cluster.copyVolume('c')
    const newest = [...present(cluster.machines.get('c'), 'c runs').operations]
    cluster.restoreVolumes()
    return newest
  }

  test('the voters wait for the newest copy without limit, and name the way out', () => {
    const cluster = started(engine)
    const newest = restoreNewestAtC(cluster)

    cluster.startNaming('first', ['a', 'b'])
    expect(cluster.takesWrites(8000)).toBe(false)
    expect(cluster.hasLogged('accept it too: c. If one of them is gone for good, recover from')).toBe(true)
    expect(cluster.runningMember('a').recoveryObstacle).toContain('accept it too: c.')

    cluster.startNaming('first', ['c'])
    expect(cluster.takesWrites(5000)).toBe(true)
    expect(cluster.runningMember('a').recoveryObstacle).toBeUndefined()
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.missingAt('a', newest)).toEqual([])
  })

  test('a waiting member does not vote for one that was started without the name', () => {
    const cluster = started(engine)
    restoreNewestAtC(cluster)

    cluster.startNaming('first', ['a'])
    cluster.start('b')

    expect(cluster.takesWrites(4000)).toBe(false)
  })

  test('a new name causes a recovery although no member notices the restore', () => {
    const cluster = recovered(engine)

    expect(cluster.hasLogged('a warn the cluster has recovered from a reverted majority')).toBe(true)
    expect(recordedAt(cluster, 'a')).toEqual(['first'])
  })

  test('a recorded name does nothing, even after snapshots have replaced the record', () => {
    const cluster = recovered(engine)
    const generation = generationAt(cluster, 'a')
    const recordedThrough = cluster.runningMember('a').status.decided
    cluster.operate(6000)
    expect(cluster.runningMember('a').status.snapshot?.index).toBeGreaterThan(recordedThrough)

    for (const id of cluster.members) cluster.powerCut(id)
    cluster.start('a')
    cluster.start('b')

    expect(cluster.takesWrites(2000)).toBe(true)
    expect(generationAt(cluster, 'a')).toBe(generation)
    expect(cluster.hasLogged('a info the restore "first" is recorded as done')).toBe(true)
  })

  test('a name that is left on does not accept the next restore', () => {
    const cluster = recovered(engine)
    cluster.copyVolumes(['a', 'b', 'c'])
    cluster.restoreVolumes()

    cluster.startNaming('first')
    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasLogged('where NAME was never used before')).toBe(true)

    cluster.startNaming('second')
    expect(cluster.takesWrites(5000)).toBe(true)
    cluster.operate(2000)
    expect(recordedAt(cluster, 'a')).toEqual(['first', 'second'])
  })

  test.each([
    { copies: 'both from before its recovery', laterCopies: [] },
    { copies: 'from before and after its recovery', laterCopies: ['b'] },
  ])('a recorded name does not consent again for two copies, $copies', ({ laterCopies }) => {
    const cluster = started(engine)
    const copies = new Map(['a', 'b'].map((id) => [id, cluster.node(id).disk.copy()]))
    cluster.startNaming('first')
    cluster.operate(3000)
    for (const id of laterCopies) copies.set(id, cluster.node(id).disk.copy())
    // Member c saves its peers' watermarks, and then misses some writes.
    cluster.operate(6000)
    cluster.kill('c')
    cluster.operate(2000)
    cluster.restoreVolumes()
    for (const [id, copy] of copies) cluster.node(id).disk.revert(copy)

    cluster.startNaming('first')
    expect(cluster.takesWrites(5000)).toBe(false)

    cluster.startNaming('second')
    expect(cluster.takesWrites(5000)).toBe(true)
  })

  test('voters with different names do not recover, and say which names they have', () => {
    const cluster = started(engine)
    restoreUnnoticed(cluster)

    cluster.startNaming('first', ['a', 'b'])
    cluster.startNaming('frist', ['c'])

    expect(cluster.takesWrites(4000)).toBe(false)
    expect(cluster.hasLogged('accept it too: c (which has the name "frist")')).toBe(true)
  })

  test('a voter with an unnamed consent, as in release 0.2.0, takes part', () => {
    const cluster = started(engine)
    restoreUnnoticed(cluster)

    cluster.startNaming('first', ['a', 'b'])
    cluster.startAccepting(['c'])

    expect(cluster.takesWrites(5000)).toBe(true)
    cluster.operate(500)
    expect(cluster.hasRecovered).toBe(true)
    expect(recordedAt(cluster, 'c')).toEqual(['first'])
  })

  test('a member that has found a leader helps to replace it', () => {
    const cluster = started(engine)
    const leader = present(cluster.leader(), 'the cluster has a leader')
    const [follower = 'a'] = cluster.followers()
    cluster.startNaming('first', [follower])
    cluster.operate(1000)
    expect(cluster.hasLogged(`${follower} warn the cluster has a leader, so this member does not wait`)).toBe(true)

    cluster.kill(leader)
    cluster.run(100)

    expect(cluster.takesWrites(2000)).toBe(true)
    expect(cluster.hasRecovered).toBe(false)
    expect(recordedAt(cluster, follower)).toEqual([])
  })

  test('a running cluster recovers once every voter has the name, and loses nothing', () => {
    const cluster = started(engine)

    for (const id of cluster.members) {
      expect(cluster.hasRecovered).toBe(false)
      // Restart a follower, so that the cluster keeps its leader.
      if (cluster.leader() === id) cluster.runningMember(id).transfer()
      cluster.operate(500)
      cluster.startNaming('first', [id])
      cluster.operate(500)
    }
    cluster.operate(3000)

    expect(cluster.hasRecovered).toBe(true)
    expect(recordedAt(cluster, 'a')).toEqual(['first'])
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.missingAt('a', cluster.acknowledged)).toEqual([])
  })

  test('a member that catches up with an earlier recovery does not record its new name', () => {
    const cluster = started(engine)
    cluster.copyVolume('c')
    cluster.startNaming('first')
    cluster.operate(3000)
    cluster.restoreVolumes()

    cluster.start('a')
    cluster.start('b')
    cluster.startNaming('second', ['c'])
    cluster.operate(4000)

    expect(generationAt(cluster, 'c')).toBeGreaterThan(0)
    expect(recordedAt(cluster, 'c')).toEqual(['first'])
  })

  test('the recovery continues if all members crash when only one has the record', () => {
    const cluster = started(engine)
    // The copies are far enough apart for a and b to be under repair.
    cluster.copyVolumes(['a', 'b', 'c'])
    cluster.restoreVolumes()
    crashAfterFirstRecord(cluster)

    cluster.startNaming('first')

    expect(cluster.takesWrites(5000)).toBe(true)
    cluster.operate(1000)
    for (const id of cluster.members) expect(recordedAt(cluster, id)).toEqual(['first'])
  })

  test('a voter with the record tells another that it need not wait for the third', () => {
    const cluster = started(engine)
    restoreUnnoticed(cluster)
    const holder = crashAfterFirstRecord(cluster)

    cluster.startNaming('first', [holder, holder === 'a' ? 'b' : 'a'])

    expect(cluster.takesWrites(6000)).toBe(true)
  })

  test.each([1, 3])('a new cluster of %d starts with a name that was left on', (size) => {
    const cluster = new VolumeCluster({ engine, nodes: ['a', 'b', 'c'].slice(0, size) })

    cluster.startNaming('first')

    expect(cluster.takesWrites(5000)).toBe(true)
    cluster.operate(500)
    expect(recordedAt(cluster, 'a')).toEqual(['first'])
  })
})

// In Raft, a voter acknowledges an entry of the new generation only with all earlier ones, which ends its repair.
describe('multi-paxos, where voters accept new values before they have filled the gaps in their logs', () => {
  /** Returns a cluster that takes writes after its recovery election, although a and b are still under repair. */
  function recoveredWithGaps(voters: readonly NodeId[]): VolumeCluster {
    const cluster = new VolumeCluster({ engine: 'multi-paxos', nodes: voters })
    cluster.startAll()
    cluster.copyVolumes(['a', 'b'], { apartMs: 0 })
    cluster.operate(6000)
    cluster.restoreVolumes()

    cluster.onFrame = (_from, _to, frame) => !isLearnRequest(frame)
    cluster.startNaming('first')
    expect(cluster.takesWrites(5000)).toBe(true)
    cluster.operate(1000)
    cluster.onFrame = undefined

    const underRepair = voters.filter((id) => cluster.runningMember(id).status.repairing)
    expect(underRepair).toEqual(['a', 'b'])
    return cluster
  }

  test.each([3, 4])('the recovery continues if two of %d voters restart under repair', (size) => {
    const cluster = recoveredWithGaps(['a', 'b', 'c', 'd'].slice(0, size))

    // The leader passes on its log before it steps down, but the two have forgotten that they took part in its election.
    cluster.startNaming('first', ['a', 'b'])
    cluster.operate(1000)

    expect(cluster.takesWrites(5000)).toBe(true)
    cluster.operate(1000)
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.missingAt('a', cluster.acknowledged)).toEqual([])
    expect(recordedAt(cluster, 'a')).toEqual(['first'])
  })
})
