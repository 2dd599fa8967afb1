import { expect, test } from 'vitest'
import { present, type NodeId } from '../../../src/core/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// Goal: an unreadable sector costs a member only the data in it, and only until its peers restore that data. Until then
// it does not vote, since it may have forgotten its promises (Alagappan et al., FAST'18). Method: one block fails to
// read, in the middle of a follower's journal, at its end, or in its snapshot. The follower starts without a quorum,
// then with one, and then once more.
//
// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.
//
// The journal's files are called segments. A segment's first block is its head, and its last block is a copy of the
// head. The records lie in between, followed by zeros. `disk.spoil(file, offset)` makes one block unreadable.

const blockBytes = 4096
const members = ['a', 'b', 'c']

/** A cluster, and the follower whose disk is damaged. */
interface Setup {
  readonly cluster: TallyCluster
  readonly id: NodeId
}

function setUp({ writes }: { readonly writes: number }): Setup {
  const cluster = new TallyCluster({ seed: 11 })
  cluster.startAll()
  cluster.puts(1, writes)
  cluster.run(500)
  return { cluster, id: present(cluster.followers()[0], 'somebody follows') }
}

/** Returns the follower's newest file with this prefix that is not all zeros. */
function newestFile({ cluster, id }: Setup, prefix: string): { name: string; bytes: Uint8Array } {
  const files = [...cluster.node(id).disk.files].filter(
    ([name, { bytes }]) => name.startsWith(prefix) && bytes.some((byte) => byte > 0),
  )
  const byName = files.toSorted(([a], [b]) => (a < b ? -1 : 1))
  const [name, { bytes }] = present(byName.at(-1), `there is a ${prefix}`)
  return { name, bytes }
}

/** Returns the offset just after a segment's last record. */
function endOfRecords(segment: Uint8Array): number {
  const withoutHeadCopy = segment.subarray(0, -blockBytes)
  return withoutHeadCopy.findLastIndex((byte) => byte !== 0) + 1
}

/**
 * Restarts the damaged member with one peer, and checks that it withholds the vote that an election needs. Then starts
 * the other peer, and checks that the member catches up. Returns the errors that it logged.
 */
function expectNoVoteUntilRepaired({ cluster, id }: Setup): string[] {
  const firstLogLine = cluster.logs.length
  const [firstPeer, secondPeer] = members.filter((other) => other !== id)
  for (const member of members) cluster.kill(member)

  cluster.start(id)
  cluster.start(present(firstPeer, 'there are three'))
  cluster.run(5_000)
  expect(cluster.runningMember(id).phase).toBe('running')
  expect(cluster.leader()).toBeUndefined()

  cluster.start(present(secondPeer, 'there are three'))
  cluster.run(10_000, () => cluster.leader() !== undefined)
  cluster.puts(1000, 1010)
  expect(cluster.runUntilAgreed()).toBe(true)

  return cluster.logs.slice(firstLogLine).filter((line) => line.startsWith(`${id} error`))
}

/** Restarts the repaired member with only one peer, so that an election needs its vote. Returns the logged errors. */
function restartWithOnePeer({ cluster, id }: Setup): string[] {
  const firstLogLine = cluster.logs.length

  for (const member of members) cluster.kill(member)
  cluster.start(id)
  const peer = members.find((other) => other !== id)
  cluster.start(present(peer, 'there are three'))
  expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)
  return cluster.logs.slice(firstLogLine).filter((line) => line.startsWith(`${id} error`))
}

/** Returns the offset of each block of a segment up to `end`, except the first, which holds the head. */
function blocksAfterHead(end: number): number[] {
  return Array.from({ length: Math.ceil(end / blockBytes) - 1 }, (_, i) => (i + 1) * blockBytes)
}

const cannotRead = 'part of the journal is unreadable: replace the disk'

// `at` returns the offsets to make unreadable, given where the journal's records end.
test.each([
  { where: 'in the middle of its journal', at: (end: number) => [(blockBytes + end) / 2] },
  { where: 'at its last record', at: (end: number) => [end - 1] },
  // In the cases above, a lost record may have its header in a readable block. Here, no trace of any record is left.
  { where: 'under every record', at: blocksAfterHead },
])('a member with an unreadable sector $where does not vote until its peers have repaired it', ({ at }) => {
  // These writes are too few for a snapshot, so the journal holds all the data.
  const setup = setUp({ writes: 42 })
  const { name, bytes } = newestFile(setup, 'journal-')
  for (const offset of at(endOfRecords(bytes))) expect(setup.cluster.node(setup.id).disk.spoil(name, offset)).toBe(true)

  const errors = expectNoVoteUntilRepaired(setup)
  // A member can also notice a loss from the recorded length of its journal, but that length can be out of date. So the
  // read errors alone must reveal the loss, and the error about the length must not appear.
  expect(errors.filter((line) => line.includes('the end of the journal is lost'))).toEqual([])
  expect(errors).toEqual(
    expect.arrayContaining([
      `${setup.id} error ${cannotRead}`,
      `${setup.id} error the journal has a gap that needs a repair`,
      `${setup.id} error the disk has lost records that were synced: this member neither votes nor serves until its peers have repaired it`,
    ]),
  )

  // The sector was overwritten, and the lost data no longer matters.
  const laterErrors = restartWithOnePeer(setup)
  expect(laterErrors).not.toContain(`${setup.id} error ${cannotRead}`)
})

test('a member with an unreadable sector in its snapshot fetches the snapshot from its leader', () => {
  const setup = setUp({ writes: 200 })
  const { name } = newestFile(setup, 'snapshot-')
  expect(setup.cluster.node(setup.id).disk.spoil(name, 0)).toBe(true)

  const errors = expectNoVoteUntilRepaired(setup)

  expect(errors).toContain(`${setup.id} error the snapshot cannot be used`)
  expect(setup.cluster.logs).toContain(`${setup.id} info installed a snapshot`)
})

test('a member that cannot read its identity stops, and says what to do', () => {
  const { cluster, id } = setUp({ writes: 5 })
  cluster.kill(id)

  cluster.node(id).disk.spoil('identity', 0)
  cluster.start(id)
  cluster.run(1_000)

  expect(cluster.node(id).halted).toMatchObject({
    code: 'corrupt',
    message: expect.stringMatching(/^the file identity is damaged \(read identity: .*\): restore it from a copy/),
  })
})
