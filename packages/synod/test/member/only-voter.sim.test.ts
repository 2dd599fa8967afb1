import { describe, expect, it } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a cluster's only member reports a hole in its journal and says what to do, instead of waiting for peers that do
// not exist. A member that has or ever had a peer waits for it. Method: real members in a simulation, where one disk
// loses a sector in the middle of its synced data.

const alone = (engine: EngineName): TallyCluster => new TallyCluster({ engine, seed: 7, nodes: ['a'] })

/** The first records ever written, just after the head. */
const sector = { file: 'journal-0000000001', offset: 4096 + 256, bytes: 128 }

describe.each(['raft', 'multi-paxos'] as const)('the only member of a %s cluster', (engine) => {
  it('halts when its journal has a hole, and says what to do', () => {
    const world = alone(engine)
    world.start('a')
    world.run(2000)
    world.puts(1, 10)

    world.kill('a')
    world.node('a').disk.corrupt(sector.file, sector.offset, sector.bytes)
    world.start('a')
    world.run(2000)

    expect(world.node('a').halted).toMatchObject({
      code: 'corrupt',
      message: expect.stringMatching(/this is the only member.*restore a backup, or save the data that is left/),
    })
  })

  it('names a damaged snapshot file, and does not blame its journal', () => {
    const world = alone(engine)
    const { disk } = world.node('a')
    world.start('a')
    world.run(2000)
    world.puts(1, 200)
    world.run(2000)

    world.kill('a')
    for (const name of disk.files.keys()) if (name.startsWith('snapshot-')) disk.corrupt(name, 32, 8)
    world.start('a')
    world.run(2000)

    expect(world.node('a').halted?.message).toMatch(/^the snapshot cannot be used \(snapshot-\d+-\d+: .*only member/)
  })

  it('starts again when nothing is lost', () => {
    const world = alone(engine)
    world.start('a')
    world.run(2000)
    world.puts(1, 10)

    world.kill('a')
    world.start('a')
    world.run(2000)

    expect(world.node('a').halted).toBeUndefined()
    expect(world.node('a').member?.status.leading).toBe(true)
  })
})

it('a member that has met a peer waits for it, even if its log no longer names that peer', () => {
  const cluster = new TallyCluster({ nodes: ['a'] })
  cluster.start('a')
  cluster.run(5000, () => cluster.leader() === 'a')
  expect(cluster.change('a', { type: 'addVoter', id: 'b', contact: '' })).toHaveProperty('index')
  cluster.add('b')
  cluster.start('b')
  expect(cluster.run(20_000, () => cluster.present('a').status.committedMembership.voters.length === 2)).toBe(true)
  for (let value = 1; value <= 5; value++) cluster.put('a', value)

  cluster.kill('a')

  // Corrupt everything but the very end, which proves that the rest was synced.
  const { disk } = cluster.node('a')
  const bytes = disk.files.get(sector.file)?.bytes.subarray(0, -4096) ?? new Uint8Array(0)
  const end = bytes.findLastIndex((byte) => byte !== 0)
  disk.corrupt(sector.file, 4096, end - 4096 - 192)
  cluster.start('a')
  cluster.run(2000)

  expect(cluster.node('a').halted).toBeUndefined()
  expect(cluster.present('a').status).toMatchObject({ repairing: true, membership: { voters: ['a'] } })
})
