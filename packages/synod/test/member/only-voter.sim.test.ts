import { describe, expect, it } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a cluster's only member reports a hole in its journal and says what to do, instead of waiting for peers that do
// not exist. A member that has or ever had a peer waits for it. Method: real members in a simulation, where one disk
// loses a sector in the middle of its synced data.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `run(ms, until?)`
// advances the simulated time, and returns whether `until` became true.

const alone = (engine: EngineName): TallyCluster => new TallyCluster({ engine, seed: 7, nodes: ['a'] })

/** The size of a journal segment's head, at its start, and of the copy of that head, at its end. */
const headBytes = 4096
/** The bytes to damage: some of the first records ever written, just after the head. Intact records follow them. */
const sector = { file: 'journal-0000000001', offset: headBytes + 256, bytes: 128 }

describe.each(['raft', 'multi-paxos'] as const)('the only member of a %s cluster', (engine) => {
  it('halts when its journal has a hole, and says what to do', () => {
    const cluster = alone(engine)
    cluster.start('a')
    cluster.run(2000)
    cluster.puts(1, 10)

    cluster.kill('a')
    cluster.node('a').disk.corrupt(sector.file, sector.offset, sector.bytes)
    cluster.start('a')
    cluster.run(2000)

    expect(cluster.node('a').halted).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/this is the only member.*restore a backup, or save the data that is left/),
    })
  })

  it('names a damaged snapshot file, and does not blame its journal', () => {
    const cluster = alone(engine)
    const { disk } = cluster.node('a')
    cluster.start('a')
    cluster.run(2000)
    // Enough puts for the member to take a snapshot.
    cluster.puts(1, 200)
    cluster.run(2000)

    cluster.kill('a')
    const damage = { offset: 32, bytes: 8 }
    for (const name of disk.files.keys())
      if (name.startsWith('snapshot-')) disk.corrupt(name, damage.offset, damage.bytes)
    cluster.start('a')
    cluster.run(2000)

    expect(cluster.node('a').halted?.message).toMatch(/^the snapshot cannot be used \(snapshot-\d+-\d+: .*only member/)
  })

  it('starts again when nothing is lost', () => {
    const cluster = alone(engine)
    cluster.start('a')
    cluster.run(2000)
    cluster.puts(1, 10)

    cluster.kill('a')
    cluster.start('a')
    cluster.run(2000)

    expect(cluster.node('a').halted).toBeUndefined()
    expect(cluster.node('a').member?.status.leading).toBe(true)
  })
})

it('a member that has met a peer waits for it, even if its log no longer names that peer', () => {
  // a begins alone, and then b joins as a second voter.
  const cluster = new TallyCluster({ nodes: ['a'] })
  cluster.start('a')
  cluster.run(5000, () => cluster.leader() === 'a')
  expect(cluster.change('a', { type: 'addVoter', id: 'b', contact: '' })).toHaveProperty('index')
  cluster.add('b')
  cluster.start('b')
  expect(cluster.run(20_000, () => cluster.runningMember('a').status.committedMembership.voters.length === 2)).toBe(
    true,
  )
  for (let value = 1; value <= 5; value++) cluster.put('a', value)

  cluster.kill('a')

  // Corrupt all records but the last few bytes. Damage that reached the very end would look like a write that a crash
  // has interrupted. An intact record behind it proves that synced data is lost.
  const { disk } = cluster.node('a')
  const withoutHeadCopy = disk.files.get(sector.file)?.bytes.subarray(0, -headBytes) ?? new Uint8Array(0)
  // The unused part of the segment is filled with zeros.
  const endOfRecords = withoutHeadCopy.findLastIndex((byte) => byte !== 0)
  const intactEndBytes = 192
  disk.corrupt(sector.file, headBytes, endOfRecords - headBytes - intactEndBytes)
  cluster.start('a')
  cluster.run(2000)

  // The record that added b is lost, so a sees itself as the only voter. It still waits for a repair.
  expect(cluster.node('a').halted).toBeUndefined()
  expect(cluster.runningMember('a').status).toMatchObject({ repairing: true, membership: { voters: ['a'] } })
})
