import { describe, expect, it } from 'vitest'
import { simpleMembership, type NodeId } from '../../src/core/index.ts'
import { defaultMemberOptions, Member } from '../../src/member/index.ts'
import * as multiPaxos from '../../src/protocols/multi-paxos/index.ts'
import * as raft from '../../src/protocols/raft/index.ts'
import { World } from '../../src/simulator/index.ts'
import { smallMemberOptions } from '../../src/testing/member-world.ts'
import { fastRaftOptions } from '../../src/testing/raft-world.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'
import { TallyMachine, tallyOperation, type TallyContext } from '../../src/testing/tally-machine.ts'

// Goal: a cluster's only member reports a hole in its journal and says what to do, instead of waiting for peers that do
// not exist. A member that has or ever had a peer waits for it. Method: real members in a simulation, where one disk
// loses a sector in the middle of its synced data.

type Either =
  | Member<raft.Message, raft.Durable, TallyContext>
  | Member<multiPaxos.Message, multiPaxos.Durable, TallyContext>

function alone(engine: 'raft' | 'multi-paxos'): World<Either> {
  return new World<Either>({
    seed: 7,
    nodes: ['a'],
    member: (id, ports, diskId): Either => {
      const options = {
        ...defaultMemberOptions,
        ...smallMemberOptions,
        cluster: '00000000000000c1',
        self: id,
        membership: simpleMembership(['a']),
        introducers: {},
        diskId,
      }
      const around = { ports, options, machine: new TallyMachine() }
      if (engine === 'raft') {
        const settings = { ...raft.defaultRaftOptions, ...fastRaftOptions }
        return new Member({ ...around, codec: raft.raftCodec, engine: (env) => new raft.Raft(env, settings) })
      }
      const settings = { ...multiPaxos.defaultMultiPaxosOptions, electionTimeoutMin: 150, heartbeatInterval: 15 }
      const made = (env: multiPaxos.MultiPaxosEnvironment): multiPaxos.MultiPaxos =>
        new multiPaxos.MultiPaxos(env, settings)
      return new Member({ ...around, codec: multiPaxos.multiPaxosCodec, engine: made })
    },
  })
}

function put(world: World<Either>, id: NodeId): void {
  let answered = false
  const done = (): void => void (answered = true)
  world.node(id).member?.submit(tallyOperation(1), { applied: done, failed: done, readable: done })
  world.run(20_000, () => answered)
}

/** The first records ever written, just after the head. */
const sector = { file: 'journal-0000000001', offset: 4096 + 256, bytes: 128 }

describe.each(['raft', 'multi-paxos'] as const)('the only member of a %s cluster', (engine) => {
  it('halts when its journal has a hole, and says what to do', () => {
    const world = alone(engine)
    world.start('a')
    world.run(2000)
    for (let i = 0; i < 10; i++) put(world, 'a')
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
    for (let i = 0; i < 200; i++) put(world, 'a')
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
    for (let i = 0; i < 10; i++) put(world, 'a')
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
