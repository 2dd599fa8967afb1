import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { present, type NodeId } from '../../src/core/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a member whose directory was _reverted_ to an older copy knows it before it votes or acknowledges a write.
// Method: whole members in the simulator, whose disks are reverted or lose files.
//
// A member notices a revert by its _watermark_, which says how far its journal once reached. Each member reports its
// watermark to its peers, which repeat it when the member connects again. Members also save their own and their peers'
// watermarks in a file. A watermark names its _run_, the life of one process, by an _epoch_ that counts the starts.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `present(id)`
// returns a running member. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

const timing = { electionTimeoutMin: 300, heartbeatInterval: 50, maxMessageBytes: 2048 }

/** Members save the watermarks every five seconds, so they have done that after this long. */
const untilWatermarksAreSaved = 6000

/** A cluster that has applied the numbers 1 to 3. */
function started(engine: EngineName, nodes?: readonly NodeId[]): TallyCluster {
  const options = { watermarks: true, fastFailover: true }
  const cluster = new TallyCluster({ engine, nodes, options, raft: timing, multiPaxos: timing })
  cluster.startAll()
  cluster.puts(1, 3)
  cluster.run(300)
  return cluster
}

const raft = (nodes?: readonly NodeId[]): TallyCluster => started('raft', nodes)
const multiPaxos = (): TallyCluster => started('multi-paxos')
const pbft = (): TallyCluster => started('pbft')

function restart(cluster: TallyCluster, id: NodeId, meanwhile = (): void => undefined): void {
  cluster.kill(id)
  meanwhile()
  cluster.start(id)
  cluster.run(500)
}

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
function expectRepair(cluster: TallyCluster, id: NodeId): void {
  expect(cluster.node(id).halted?.code).toBe('reverted')

  restart(cluster, id)
  const isRepaired = (): boolean => cluster.logs.some((line) => line.startsWith(`${id} info repair complete`))
  expect(cluster.run(20_000, isRepaired)).toBe(true)

  restart(cluster, id)
  cluster.puts(5, 5, () => id)
  expect(cluster.read(id)).toEqual([1, 2, 3, 4, 5])
}

describe.each([
  ['Raft', () => raft()],
  ['Multi-Paxos', multiPaxos],
  ['PBFT', pbft],
])('%s', (_, start) => {
  test.each([0, 1, 3])('a member on a copy from %d starts ago halts, and its next start repairs it', (starts) => {
    const cluster = start()
    const { id, revert } = copyFollowerDisk(cluster)
    for (let i = 0; i < starts; i++) restart(cluster, id)
    cluster.puts(4, 4, () => id)
    cluster.run(300)

    restart(cluster, id, revert)

    expectRepair(cluster, id)
  })
})

test('a reverted member does not report damage, even if it restarts during its repair', () => {
  const cluster = raft()
  const { id, revert } = copyFollowerDisk(cluster)
  cluster.puts(4, 4)
  cluster.run(300)
  restart(cluster, id, revert)
  for (const peer of cluster.members) if (peer !== id) cluster.kill(peer)

  restart(cluster, id)
  const atFirstStart = cluster.logs.join('\n')
  restart(cluster, id)

  expect(cluster.present(id).status.repairing).toBe(true)
  expect(atFirstStart).toContain(`${id} error the data directory is an older copy: this member neither votes`)
  expect(atFirstStart).not.toContain('the disk has lost records')
  expect(cluster.logs.join('\n')).not.toContain('corrupt')
})

test('a revert is noticed after the member has restarted alone, and its peers have lost power', () => {
  const cluster = raft()
  const { id, revert } = copyFollowerDisk(cluster)
  cluster.puts(4, 4)
  cluster.run(untilWatermarksAreSaved)

  for (const each of cluster.members) cluster.powerCut(each)
  revert()
  // These starts raise the member's epoch beyond the one that its peers have seen.
  for (let i = 0; i < 10; i++) restart(cluster, id)

  for (const each of cluster.members) if (each !== id) restart(cluster, each)
  expectRepair(cluster, id)
})

test('the records of starts that crash at once do not hide a revert', () => {
  const cluster = raft()
  const { id, revert } = copyFollowerDisk(cluster)
  cluster.puts(4, 4)
  cluster.run(300)

  cluster.kill(id)
  revert()
  // Each start appends to the journal. Those records must not pass for the ones that the revert has lost.
  for (let i = 0; i < 20; i++) {
    cluster.start(id)
    cluster.run(100, () => cluster.present(id).journal.appended > 0)
    cluster.kill(id)
  }

  restart(cluster, id)
  expectRepair(cluster, id)
})

test('a member remembers the watermarks of its peers through restarts in quick succession', () => {
  const cluster = raft()
  cluster.kill('b')
  cluster.run(untilWatermarksAreSaved)
  const seen = cluster.present('a').lastSeen('b')
  cluster.kill('c')

  for (let i = 0; i < 2; i++) restart(cluster, 'a')

  // b has started only once.
  expect(seen?.epoch).toBe(1)
  expect(cluster.present('a').lastSeen('b')).toEqual(seen)
})

test('if no peer remembers the lost run, a command of that run in the log reveals the revert', () => {
  const cluster = raft()
  const { id, revert } = copyFollowerDisk(cluster)
  restart(cluster, id)
  cluster.puts(4, 4, () => id)

  // The peers report no watermarks, like those of an earlier release.
  for (const each of cluster.members) cluster.present(each).lastSeen = () => undefined
  cluster.kill(id)
  revert()
  cluster.start(id)

  // The member halts when it meets the lost run's put in the log, and does not acknowledge the new one.
  expect(cluster.put(id, 4)).toBeInstanceOf(Error)
  expect(cluster.node(id).halted?.message).toContain('comes from a later run of this member')
})

test('one Byzantine peer cannot halt a member with a false watermark', () => {
  const cluster = pbft()
  const seen = present(cluster.present('b').lastSeen('d'), 'a watermark')
  cluster.present('b').lastSeen = () => ({ ...seen, epoch: 2 ** 32 - 1 })

  restart(cluster, 'd')
  expect(cluster.put('d', 4)).toBe(4)
})

test('a peer that missed more starts than the member remembers does not report a revert', () => {
  const cluster = raft()
  cluster.kill('a')

  // A member remembers its last 64 runs.
  for (let i = 0; i < 70; i++) restart(cluster, 'b')
  restart(cluster, 'a')

  expect(cluster.put('b', 4)).toBe(4)
})

test('a damaged watermark file is replaced', () => {
  const cluster = raft()

  restart(cluster, 'a', () => cluster.node('a').disk.corrupt('watermarks', 20))
  restart(cluster, 'a')

  expect(cluster.logs.filter((line) => line.includes('"watermarks" is damaged'))).toHaveLength(1)
  expect(cluster.put('a', 4)).toBe(4)
})

test('a single member halts if its newest segment is missing together with the spare one', () => {
  const cluster = raft(['a'])
  const { segments } = cluster.present('a').journal
  // Write until the journal has moved on to its second file (segment). The third is the spare one.
  while (segments.lastId === 1) cluster.puts(4, 4)
  cluster.run(10)

  restart(cluster, 'a', () => {
    for (const name of ['journal-0000000002', 'journal-0000000003']) cluster.node('a').disk.truncate(name, undefined)
  })

  expect(cluster.node('a').halted?.message).toContain('missing after the last record in journal-0000000001')
})

test('a member that is stopped just as it notices a revert records it first', () => {
  const cluster = raft()
  const { id, revert } = copyFollowerDisk(cluster)
  cluster.puts(4, 4)
  cluster.run(300)

  cluster.kill(id)
  revert()
  cluster.start(id)
  const member = cluster.present(id)
  expect(cluster.run(500, () => member.state.lifecycle.type === 'reverted')).toBe(true)

  let wasRecorded: boolean | undefined
  member.stop(() => (wasRecorded = member.watermarks?.saved?.isReverted ?? false))
  cluster.run(500)

  expect(wasRecorded).toBe(true)
})
