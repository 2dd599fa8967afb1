import { describe, expect, test } from 'vitest'
import { defaultRaftOptions, Raft, raftInvariants } from '../../src/protocols/raft/index.ts'
import { multiPaxosParts } from '../fixtures/multi-paxos/multi-paxos-parts.ts'
import type { EngineNode } from './engine-member.ts'
import { electionTimeout } from './engine-world.ts'
import { logEngineClaims } from './log-engine-suite.ts'
import { randomWorld, type Dangers, type Met } from './random-world.ts'

// Tests Raft and Multi-Paxos as bare engines, without members or a store. They run in an `EngineWorld`, a small
// simulator that checks their invariants after every event.

const electionTimeoutMin = electionTimeout
const heartbeatInterval = electionTimeout / 5

/**
 * Describes Raft to the suite. Small messages hold only a few commands. `look` converts a node to what the invariants
 * expect, which for Raft is the node itself.
 */
const raft = {
  name: 'Raft',
  create: (env: ConstructorParameters<typeof Raft>[0]) =>
    new Raft(env, { ...defaultRaftOptions, electionTimeoutMin, heartbeatInterval, maxMessageBytes: 300 }),
  invariants: raftInvariants,
  look: (node: EngineNode<Raft['state']>) => node,
}

/** `alpha` is the most slots that Multi-Paxos may have undecided at once. */
const multiPaxos = multiPaxosParts({ electionTimeoutMin, heartbeatInterval, alpha: 4, maxMessageBytes: 300 })

// Raft and Multi-Paxos must pass the conformance suite, whose claims are defined in log-engine-suite.ts.
describe.each([
  { name: raft.name, claims: logEngineClaims(raft) },
  { name: multiPaxos.name, claims: logEngineClaims(multiPaxos) },
])('$name', ({ claims }) => {
  for (const { name, prove } of claims) test(name, () => expect(prove).not.toThrow())
})

/** The invariants that a disk violates by losing records. Runs with a damaged disk must ignore them. */
const brokenByDamage = ['monotonicity', 'durable quorum']

// Goal: no schedule of message loss, crashes and partitions violates an invariant, and the cluster makes progress once
// the faults end. Method: seeded random runs that check all invariants after every event.
describe.each([
  { name: raft.name, play: (seed: number, dangers: Dangers) => randomWorld(raft, seed, dangers) },
  { name: multiPaxos.name, play: (seed: number, dangers: Dangers) => randomWorld(multiPaxos, seed, dangers) },
])('random runs of $name', ({ play }) => {
  /**
   * Runs the seeds from 1 to `seeds` with the extra faults in `dangers`. Each run counts by name what has happened in
   * it, such as `crash`, and this returns the sums. Lower bounds on them show that the runs have tested something.
   */
  const runSeeds = (seeds: number, dangers: Dangers): Met => {
    const sum: Met = {}
    for (let seed = 1; seed <= seeds; seed++) {
      try {
        for (const [goal, times] of Object.entries(play(seed, dangers))) sum[goal] = (sum[goal] ?? 0) + times
      } catch (error) {
        throw new Error(`seed ${seed}, ${JSON.stringify(dangers)}`, { cause: error })
      }
    }
    return sum
  }

  test('violate no invariant, and recover', () => {
    const met = runSeeds(25, {})

    // A violation would have thrown. These counts show that the runs did each kind of thing.
    const goals = [
      'proposed',
      'read',
      'answered',
      'dropped',
      'crash',
      'partition',
      'compaction',
      'installed',
      'transfer',
    ]
    for (const goal of goals) expect(met[goal] ?? 0, goal).toBeGreaterThan(0)
  })

  test('repair a damaged disk', () => {
    const met = runSeeds(20, { damage: true, ignored: brokenByDamage })

    expect(met['records lost'] ?? 0).toBeGreaterThan(5)
    expect(met['whole'] ?? 0, 'runs that ended with the member repaired').toBeGreaterThan(13)
  })

  test('survive membership changes', () => {
    const met = runSeeds(20, { changes: true })

    expect(met['changed'] ?? 0, 'accepted changes').toBeGreaterThan(1)
    for (const refusal of ['exists', 'unknown-member', 'pending'])
      expect(met[refusal] ?? 0, `changes refused as ${refusal}`).toBeGreaterThan(1)
  })
})
