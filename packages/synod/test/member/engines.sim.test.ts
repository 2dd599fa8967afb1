import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import { Member } from '../../src/member/index.ts'
import { engineParts, TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a member with the wrong engine reports that and halts, and the cluster is undisturbed. Method: simulate members
// of two engines with one cluster ID, as after a wrong flag.

const initialMembers = ['a', 'b', 'c']

/** Three initial members, and `d` to be added. Those in `multiPaxosMembers` run Multi-Paxos, and the rest run Raft. */
function worldOf(multiPaxosMembers: readonly NodeId[]): TallyCluster {
  const multiPaxos = engineParts({ engine: 'multi-paxos' })
  const world = new TallyCluster(
    { seed: 5, nodes: initialMembers },
    (parts) => new Member(multiPaxosMembers.includes(parts.options.self) ? { ...parts, ...multiPaxos } : parts),
  )
  world.add('d')
  return world
}

/** Returns the contents of the member's `peers` file. */
function peersFileOf(world: TallyCluster, id: NodeId): string {
  return new TextDecoder().decode(world.node(id).disk.files.get('peers')?.bytes)
}

describe('a member with a different engine', () => {
  it('halts after being added and names the right engine, without its disk being recorded', () => {
    const world = worldOf(['d'])
    world.startAll()
    const changed = world.change(world.leader() ?? 'a', { type: 'addVoter', id: 'd', contact: '' })
    expect(changed).toHaveProperty('index')

    world.start('d')
    expect(world.run(5_000, () => world.node('d').halted !== undefined)).toBe(true)
    expect(world.node('d').halted).toMatchObject({
      code: 'incompatible',
      message: expect.stringMatching(
        /^member [abc] runs the engine raft, but the connecting member runs multi-paxos: start/,
      ),
    })

    world.run(5_000)
    for (const id of initialMembers) {
      expect(world.node(id).halted).toBe(undefined)
      expect(peersFileOf(world, id)).not.toContain(world.node('d').member?.diskId)
    }
    expect(world.put(world.leader() ?? 'a', 1, 5000)).toBe(1)
  })

  it('prevents a new cluster from starting, since nobody can tell which engine is right', () => {
    const world = worldOf(['c'])

    for (const id of initialMembers) world.start(id)
    world.run(5_000)

    expect(world.node('c').halted).toMatchObject({ code: 'incompatible' })
    expect(world.leader()).toBe(undefined)
  })

  it('does not halt a member that has already participated', () => {
    const world = worldOf([])
    world.startAll()

    world.node('a').member?.refused('b', { code: 'engine-mismatch', message: 'member b runs the engine x' })
    world.run(5_000)

    expect(world.node('a').halted).toBe(undefined)
    expect(world.put(world.leader() ?? 'a', 1, 5000)).toBe(1)
  })
})
