import { describe, expect, test, vi } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { present, Rejected, type NodeId } from '../../src/core/index.ts'
import { tallyOperation } from '../../src/testing/tally-machine.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a response to an earlier run of a member completes no request of a later run. Method: record everything that a
// follower receives. After its restart, it makes the same requests, which are lost, and receives it all again.
//
// A _run_ is the life of one process. Two things keep the request IDs of two runs apart, and each has a case here:
//
// - After a restart, the run takes its IDs from a new _epoch_, a block of 2^32 numbers that it first records on disk.
// - After a _revert_, which replaces the disk with an older copy, that record is lost and the epoch is used again. But
//   each run begins at a random point in its epoch.
//
// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

const nothing = (): void => undefined

/** Returns a running cluster, and the ID of one follower. */
function started(engine: EngineName): { cluster: TallyCluster; id: NodeId } {
  const cluster = new TallyCluster({ engine, options: { watermarks: true } })
  cluster.startAll()
  cluster.puts(1, 1)
  cluster.run(1000)
  return { cluster, id: present(cluster.followers().at(-1), 'a follower') }
}

/** Records the frames that a member receives from now on. Returns a function that delivers them to its latest run. */
function recordFrames(cluster: TallyCluster, id: NodeId): () => void {
  const member = cluster.runningMember(id)
  const arrived = member.arrived.bind(member)
  const frames: Parameters<typeof arrived>[] = []
  member.arrived = (from, frame, version) => {
    frames.push([from, frame.slice(), version])
    arrived(from, frame, version)
  }

  return () => {
    for (const frame of frames) cluster.act(id, () => cluster.runningMember(id).arrived(...frame))
    cluster.run(5)
  }
}

/** Starts a read, a write and a membership change that is refused. Returns the names of those that have completed. */
function startRequests(cluster: TallyCluster, id: NodeId): string[] {
  const completed: string[] = []
  const member = cluster.runningMember(id)
  const context = { applied: () => completed.push('write'), readable: () => completed.push('read'), failed: nothing }

  cluster.act(id, () => {
    member.read(context)
    member.submit(tallyOperation(2), context)
    // With PBFT, no leader responds to a change.
    if (member.engine.faultModel.isByzantine) return
    member.change([{ type: 'remove', id: 'z' }], (outcome) => {
      if (outcome instanceof Rejected && outcome.detail.code === 'unknown-member') completed.push('change')
    })
  })
  return completed
}

/** Restarts a member, and calls `meanwhile` while it is down. */
function restart(cluster: TallyCluster, id: NodeId, meanwhile: () => void = nothing): void {
  cluster.kill(id)
  meanwhile()
  cluster.start(id)
}

/**
 * Restarts a member on an older disk. Its peers would normally reveal that, by telling it how far its disk had got when
 * they last saw it (its _watermark_). Here they tell it nothing.
 */
function revertUnnoticed(cluster: TallyCluster, id: NodeId, revert: () => void): void {
  for (const peer of cluster.members) vi.spyOn(cluster.runningMember(peer), 'lastSeen').mockReturnValue(undefined)
  restart(cluster, id, revert)
}

/** Waits until the member follows a leader, and then drops everything that it sends. */
function silence(cluster: TallyCluster, id: NodeId): void {
  const follows = (): boolean =>
    cluster.runningMember(id).phase === 'running' && cluster.runningMember(id).status.leader !== undefined
  expect(cluster.run(2000, follows)).toBe(true)

  // `transmit` reports success, but sends nothing.
  vi.spyOn(cluster.runningMember(id).core, 'transmit').mockReturnValue(true)
}

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('with %s', (engine) => {
  test.each(['a restart', 'a revert that no peer reveals'])('no response from before %s counts', (event) => {
    const { cluster, id } = started(engine)
    const { disk } = cluster.node(id)
    // Copy the disk before the earlier run, so that a revert forgets that run.
    cluster.kill(id)
    const copy = disk.copy()

    // The earlier run makes its requests, and gets responses.
    cluster.start(id)
    const deliverAgain = recordFrames(cluster, id)
    const earlier = startRequests(cluster, id)
    // With PBFT, there is no membership change among them.
    const expectedResponses = engine === 'pbft' ? 2 : 3
    expect(cluster.run(2000, () => earlier.length === expectedResponses)).toBe(true)
    // Health checks read too. Let some happen, so that the recording has responses to further read IDs.
    cluster.run(600)

    // The later run's requests never leave, so only an old response could complete them.
    if (event === 'a restart') restart(cluster, id)
    else revertUnnoticed(cluster, id, () => disk.revert(copy))
    silence(cluster, id)
    const later = startRequests(cluster, id)
    cluster.run(5)
    deliverAgain()

    expect(later).toEqual([])
  })
})
