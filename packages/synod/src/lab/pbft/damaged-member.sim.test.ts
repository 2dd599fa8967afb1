import { expect, test } from 'vitest'
import { present, type NodeId } from '../../core/index.ts'
import { writeConsent } from '../../member/index.ts'
import type { VirtualDisk } from '../../simulator/index.ts'
import type { TallyCluster } from '../../../test/fixtures/member/tally-cluster.ts'
import { startPbftCluster } from '../../../test/fixtures/pbft/pbft-members.ts'

// Goal: a member with a damaged disk is repaired by its peers, without any client traffic, and then votes again.
// Method: complete members. After the repair another member is killed, so that every quorum needs the repaired one.
// `puts(from, to)` writes these numbers, and `put` returns a number's position in the list that `read` returns.
// `run(ms, condition)` lets time pass, and returns whether the condition came true.

/** Makes the third block of each journal segment unreadable. Blocks have 4,096 bytes, and a shorter file is skipped. */
function damageJournal(disk: VirtualDisk): void {
  const offset = 10_000
  for (const name of disk.files.keys()) if (name.startsWith('journal-')) disk.spoil(name, offset)
}

/**
 * Inverts a few bytes of the newest snapshot, whose file is named after its index. All members take their snapshots at
 * the same indexes, so member a can tell that index.
 */
function damageSnapshot(disk: VirtualDisk, cluster: TallyCluster): void {
  const offset = 60
  const length = 8
  disk.corrupt(`snapshot-${cluster.runningMember('a').status.snapshot?.index}-0`, offset, length)
}

function restart(cluster: TallyCluster, id: NodeId): void {
  cluster.kill(id)
  cluster.start(id)
}

/** Runs until the member has begun a repair, and then until it has finished it. */
function expectRepair(cluster: TallyCluster, id: NodeId): void {
  expect(cluster.run(1000, () => cluster.member(id)?.status.repairing === true)).toBe(true)
  expect(cluster.run(20_000, () => cluster.member(id)?.status.repairing === false)).toBe(true)
}

/** The interval is so long that it causes no snapshot. */
const noPeriodicSnapshots = { snapshotInterval: 100_000 }

test.each([
  { what: 'journal, before any snapshot', puts: 8, isPrimary: false, damage: damageJournal },
  { what: 'journal', puts: 50, isPrimary: false, damage: damageJournal },
  { what: 'journal, at the primary', puts: 50, isPrimary: true, damage: damageJournal },
  { what: 'snapshot', puts: 50, isPrimary: false, damage: damageSnapshot },
])('a damaged $what is repaired', ({ puts, isPrimary, damage }) => {
  // By default, the members take a snapshot every 20 entries, so 8 puts cause none.
  const cluster = startPbftCluster()
  cluster.puts(1, puts)
  cluster.run(500)

  const victim = present(isPrimary ? cluster.leader() : cluster.followers().at(-1), 'the cluster has such a member')
  damage(cluster.node(victim).disk, cluster)
  restart(cluster, victim)
  expectRepair(cluster, victim)

  // The damaged bytes may still be on disk, but another restart must not start a second repair.
  cluster.run(100)
  restart(cluster, victim)
  const isRunningUnderRepair = (): boolean => {
    const member = cluster.member(victim)
    return member?.status.repairing === true && member.phase === 'running'
  }
  expect(cluster.run(100, isRunningUnderRepair)).toBe(false)

  // With another member down, every quorum needs the repaired one.
  const other = cluster.members.find((id) => id !== victim)
  cluster.kill(present(other, 'the cluster has another member'))
  expect(cluster.put(victim, puts + 1)).toBe(puts + 1)
  expect(cluster.read(victim)).toHaveLength(puts + 1)
})

test('a member that has lost the beginning of its journal is repaired before any snapshot', () => {
  const cluster = startPbftCluster({ pbft: noPeriodicSnapshots })
  const { disk } = cluster.node('d')
  // Write until the journal has four segments.
  let puts = 0
  while (!disk.files.has('journal-0000000004')) {
    puts++
    cluster.put('a', puts)
  }
  cluster.run(500)

  // Spoil every block of the first segment. `spoil` returns false beyond the file's end.
  const blockBytes = 4096
  let offset = 0
  while (disk.spoil('journal-0000000001', offset)) offset += blockBytes
  restart(cluster, 'd')

  expectRepair(cluster, 'd')
  expect(cluster.runningMember('a').status.snapshot).toBe(undefined)
  expect(cluster.read('d')).toHaveLength(puts)
})

test('a member is repaired in an idle cluster whose voters have changed since its last snapshot', () => {
  const cluster = startPbftCluster({
    nodes: ['a', 'b', 'c', 'd', 'e'],
    pbft: noPeriodicSnapshots,
  })
  // The others consent to the removal of e, each in its own metadata. e halts once it has been removed.
  const contact = writeConsent({ type: 'remove', id: 'e' })
  for (const id of 'abcd') cluster.change(id, { type: 'update', id, contact })
  expect(cluster.run(10_000, () => cluster.node('e').halted !== undefined)).toBe(true)
  cluster.run(500)

  damageSnapshot(cluster.node('d').disk, cluster)
  restart(cluster, 'd')

  expectRepair(cluster, 'd')
  expect(cluster.runningMember('d').status.membership.voters).toEqual(['a', 'b', 'c', 'd'])
})
