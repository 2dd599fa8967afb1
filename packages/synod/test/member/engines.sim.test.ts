import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import { Member } from '../../src/member/index.ts'
import { engineParts, TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a member with the wrong engine reports that and halts, and the cluster is undisturbed. Method: simulate members
// of two engines with one cluster ID, as after a wrong flag.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

const initialMembers = ['a', 'b', 'c']

/** Three initial members, and `d` to be added. Those in `multiPaxosMembers` run Multi-Paxos, and the rest run Raft. */
function clusterWith(multiPaxosMembers: readonly NodeId[]): TallyCluster {
  const multiPaxos = engineParts({ engine: 'multi-paxos' })
  const cluster = new TallyCluster(
    { seed: 5, nodes: initialMembers },
    (parts) => new Member(multiPaxosMembers.includes(parts.options.self) ? { ...parts, ...multiPaxos } : parts),
  )
  cluster.add('d')
  return cluster
}

/** Returns the contents of the member's `peers` file, where it records the disk ID of each peer that it accepts. */
function peersFileOf(cluster: TallyCluster, id: NodeId): string {
  return new TextDecoder().decode(cluster.node(id).disk.files.get('peers')?.bytes)
}

describe('a member with a different engine', () => {
  it('halts after being added and names the right engine, without its disk being recorded', () => {
    const cluster = clusterWith(['d'])
    cluster.startAll()
    const changed = cluster.change(cluster.leader() ?? 'a', { type: 'addVoter', id: 'd', contact: '' })
    expect(changed).toHaveProperty('index')

    cluster.start('d')
    expect(cluster.run(5_000, () => cluster.node('d').halted !== undefined)).toBe(true)
    expect(cluster.node('d').halted).toMatchObject({
      code: 'incompatible',
      message: expect.stringMatching(
        /^member [abc] runs the engine raft, but the connecting member runs multi-paxos: start/,
      ),
    })

    cluster.run(5_000)
    for (const id of initialMembers) {
      expect(cluster.node(id).halted).toBe(undefined)
      expect(peersFileOf(cluster, id)).not.toContain(cluster.node('d').member?.diskId)
    }
    expect(cluster.put(cluster.leader() ?? 'a', 1, 5000)).toBe(1)
  })

  it('prevents a new cluster from starting, since nobody can tell which engine is right', () => {
    const cluster = clusterWith(['c'])

    for (const id of initialMembers) cluster.start(id)
    cluster.run(5_000)

    expect(cluster.node('c').halted).toMatchObject({ code: 'incompatible' })
    expect(cluster.leader()).toBe(undefined)
  })

  it('does not halt a member that has already participated', () => {
    const cluster = clusterWith([])
    cluster.startAll()

    // Deliver the refusal that a peer with another engine would send.
    cluster.node('a').member?.refused('b', { code: 'engine-mismatch', message: 'member b runs the engine x' })
    cluster.run(5_000)

    expect(cluster.node('a').halted).toBe(undefined)
    expect(cluster.put(cluster.leader() ?? 'a', 1, 5000)).toBe(1)
  })
})
