import { describe, expect, test } from 'vitest'
import { present, type NodeId } from '../../../src/core/index.ts'
import type { TallyCluster } from '../../fixtures/member/tally-cluster.ts'
import { restart, startWithThreeWrites, untilWatermarksAreSaved } from '../../fixtures/member/watermark-cluster.ts'

// A member whose directory was _reverted_ to an older copy must notice that before it votes or acknowledges a write.
// So each member tells its peers how far its journal has reached, which is its _watermark_. When it connects again, the
// peers send that watermark back. If the journal has not reached it, the member halts.
//
// A _run_ is the life of one process. A watermark names its run by an _epoch_, which counts the member's starts.
//
// The simulated cluster replicates a list of numbers, and starts with 1, 2 and 3:
//
// - `put(member, number)` appends one, and returns its position or the failure.
// - `puts(from, to)` appends a range at the leader, and `putsAt(member, from, to)` at the given member.
// - `run(ms, until)` lets time pass, and returns whether `until` became true.
//
// The tests copy a follower's disk and then append 4, so that going back to the copy loses a write.

/** Copies a follower's disk, and returns the function that goes back to the copy. */
function copyFollowerDisk(cluster: TallyCluster): { id: NodeId; revert: () => void } {
  const id = present(cluster.followers().at(-1), 'a follower')
  const { disk } = cluster.node(id)
  const copy = disk.copy()
  return { id, revert: () => disk.revert(copy) }
}

/**
 * Checks that the member has halted for a revert, that its next start repairs it, and that it then serves. The cluster
 * must have applied the numbers 1 to 4.
 */
function expectHaltAndRepair(cluster: TallyCluster, id: NodeId): void {
  expect(cluster.node(id).halted?.code).toBe('reverted')

  restart(cluster, id)
  const isRepaired = (): boolean => cluster.logs.some((line) => line.startsWith(`${id} info repair complete`))
  expect(cluster.run(20_000, isRepaired)).toBe(true)

  restart(cluster, id)
  cluster.putsAt(id, 5, 5)
  expect(cluster.read(id)).toEqual([1, 2, 3, 4, 5])
}

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test.each([0, 1, 3])('a member on a copy from %d starts ago halts, and its next start repairs it', (starts) => {
    const cluster = startWithThreeWrites(engine)
    const { id, revert } = copyFollowerDisk(cluster)
    for (let i = 0; i < starts; i++) restart(cluster, id)
    cluster.putsAt(id, 4, 4)
    cluster.run(300)

    restart(cluster, id, { whileDown: revert })

    expectHaltAndRepair(cluster, id)
  })
})

test('a reverted member does not report damage, even if it restarts during its repair', () => {
  const cluster = startWithThreeWrites('raft')
  const { id, revert } = copyFollowerDisk(cluster)
  cluster.puts(4, 4)
  cluster.run(300)
  restart(cluster, id, { whileDown: revert })
  // Without its peers, the member cannot finish the repair.
  for (const peer of cluster.members) if (peer !== id) cluster.kill(peer)

  restart(cluster, id)
  const atFirstStart = cluster.logs.join('\n')
  restart(cluster, id)

  expect(cluster.runningMember(id).status.repairing).toBe(true)
  expect(atFirstStart).toContain(`${id} error the data directory is an older copy: this member neither votes`)
  expect(atFirstStart).not.toContain('the disk has lost records')
  expect(cluster.logs.join('\n')).not.toContain('corrupt')
})

test('a revert is noticed after the member has restarted alone, and its peers have lost power', () => {
  const cluster = startWithThreeWrites('raft')
  const { id, revert } = copyFollowerDisk(cluster)
  cluster.puts(4, 4)
  cluster.run(untilWatermarksAreSaved)

  for (const each of cluster.members) cluster.powerCut(each)
  revert()
  // These starts raise the member's epoch beyond the one that its peers have seen.
  for (let i = 0; i < 10; i++) restart(cluster, id)

  for (const each of cluster.members) if (each !== id) restart(cluster, each)
  expectHaltAndRepair(cluster, id)
})

test('the records of starts that crash at once do not hide a revert', () => {
  const cluster = startWithThreeWrites('raft')
  const { id, revert } = copyFollowerDisk(cluster)
  cluster.puts(4, 4)
  cluster.run(300)

  cluster.kill(id)
  revert()
  // Each start appends to the journal. Those records must not pass for the ones that the revert has lost.
  for (let i = 0; i < 20; i++) {
    cluster.start(id)
    cluster.run(100, () => cluster.runningMember(id).journal.appended > 0)
    cluster.kill(id)
  }

  restart(cluster, id)
  expectHaltAndRepair(cluster, id)
})

test('if no peer remembers the lost run, a command of that run in the log reveals the revert', () => {
  const cluster = startWithThreeWrites('raft')
  const { id, revert } = copyFollowerDisk(cluster)
  restart(cluster, id)
  cluster.putsAt(id, 4, 4)

  // The peers report no watermarks.
  for (const each of cluster.members) cluster.runningMember(each).lastSeen = () => undefined
  cluster.kill(id)
  revert()
  cluster.start(id)

  // The member halts when it meets the lost run's put in the log, and does not acknowledge the new one.
  expect(cluster.put(id, 4)).toBeInstanceOf(Error)
  expect(cluster.node(id).halted?.message).toContain('comes from a later run of this member')
})

test('a member that is stopped just as it notices a revert records it first', () => {
  const cluster = startWithThreeWrites('raft')
  const { id, revert } = copyFollowerDisk(cluster)
  cluster.puts(4, 4)
  cluster.run(300)

  cluster.kill(id)
  revert()
  cluster.start(id)
  const member = cluster.runningMember(id)
  expect(cluster.run(500, () => member.state.lifecycle.type === 'reverted')).toBe(true)

  // By the time that `stop` calls back, the revert must be among the member's saved records.
  let wasRecorded: boolean | undefined
  member.stop(() => {
    wasRecorded = member.watermarks?.saved?.isReverted ?? false
  })
  cluster.run(500)

  expect(wasRecorded).toBe(true)
})
