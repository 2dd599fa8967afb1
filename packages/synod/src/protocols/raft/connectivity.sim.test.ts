import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import type { EngineNode } from '../../../test/engine-suite/engine-member.ts'
import {
  constrainedAndBehind,
  linkFaults,
  outcomes,
  promisedIn,
  FaultyCluster,
  type LinkFault,
} from '../../../test/fixtures/log-engine/link-faults.ts'
import {
  defaultRaftOptions,
  Raft,
  raftInvariants,
  type Durable,
  type Message,
  type RaftEnvironment,
  type RaftState,
} from './index.ts'

type FaultyRaft = FaultyCluster<RaftState, Message, Durable, EngineNode<RaftState>>

// Goal: under each network fault, a cluster behaves as the README's table says, for each setting of Pre-Vote and
// CheckQuorum. Method: each cell of the table is 30 seconds of virtual time under load. The worst outcome of several
// seeds counts.
//
// From best to worst, the `outcomes` are: the first leader is `undisturbed`, the cluster `settles` on a new one, it
// `changes leaders for ever`, or it is `blocked`. `constrainedAndBehind` is the fault that the last tests describe.
const settings = [
  { name: 'both', preVote: true, checkQuorum: true },
  { name: 'Pre-Vote only', preVote: true, checkQuorum: false },
  { name: 'CheckQuorum only', preVote: false, checkQuorum: true },
  { name: 'neither', preVote: false, checkQuorum: false },
]
const seeds = [1, 2]

const bothOn = { preVote: true, checkQuorum: true }

/** A simulated cluster with this network fault. Its election timeout is 1000 ms. */
function clusterWith(
  fault: LinkFault,
  { preVote, checkQuorum }: typeof bothOn,
  seed: number,
  invariants = raftInvariants,
): FaultyRaft {
  const parts = {
    name: 'Raft',
    create: (env: RaftEnvironment) => new Raft(env, { ...defaultRaftOptions, preVote, checkQuorum }),
    invariants,
    look: (node: EngineNode<RaftState>) => node,
  }
  return new FaultyCluster(parts, fault, seed)
}

describe("the README's table has the measured outcome for each setting", () => {
  const readme = readFileSync(new URL('README.md', import.meta.url), 'utf8')

  test.each([...linkFaults, constrainedAndBehind].map((fault) => [fault.name, fault] as const))('%s', (_, fault) => {
    const measured = settings.map((setting) => {
      // The table is about progress, and checking invariants would take most of the time. The tests below check them
      // under the same faults, and chaos.sim.test.ts does with every setting.
      const clusters = seeds.map((seed) => clusterWith(fault, setting, seed, []))
      const met = new Set(clusters.map((cluster) => cluster.outcome().outcome))
      // `outcomes` is ordered from best to worst.
      return outcomes.findLast((outcome) => met.has(outcome))
    })

    const rowInReadme = promisedIn(readme, fault)
    expect(measured).toEqual(rowInReadme)
  })
})

describe('with Pre-Vote and CheckQuorum, if some member reaches a quorum and has every committed entry', () => {
  test.each(linkFaults.map((fault) => [fault.name, fault] as const))(
    '%s: a stable leader within ten election timeouts',
    (_, fault) => {
      for (const seed of [11]) {
        const { outcome, settledAfter } = clusterWith(fault, bothOn, seed).outcome()
        expect(['undisturbed', 'settles']).toContain(outcome)
        expect(settledAfter).toBeLessThanOrEqual(10_000)
      }
    },
  )
})

// Of five members, only the links from a to b, c and d work, and the former leader e is isolated. So only a reaches a
// quorum, but it may not lead, because its log is older than the others' (§5.4.1). Raft cannot choose another leader.
// It stays safe, and one more link among b, c and d ends the situation.
describe('the constrained scenario, where the only member that reaches a quorum has an older log', () => {
  test('no member leads, and nothing is decided', () => {
    const cluster = clusterWith(constrainedAndBehind, bothOn, 1)
    const { world } = cluster
    const decidedByMember = (): number[] => ['a', 'b', 'c', 'd', 'e'].map((id) => world.engine(id).status.decided)
    const decidedBefore = decidedByMember()

    // `drive` runs the cluster under load for this many milliseconds.
    cluster.drive(20_000)

    expect(world.leader()).toBeUndefined()
    expect(decidedByMember()).toEqual(decidedBefore)
  })

  test.each([
    { from: 'b', to: 'c', resumes: true },
    { from: 'b', to: 'd', resumes: true },
    { from: 'c', to: 'd', resumes: true },
    // e has entries that no other member has, and reaches no quorum by this link either.
    { from: 'b', to: 'e', resumes: false },
    { from: 'a', to: 'e', resumes: false },
  ])(
    '$from and $to are linked again: progress resumes within ten election timeouts is $resumes',
    ({ from, to, resumes }) => {
      const cluster = clusterWith(constrainedAndBehind, bothOn, 1)
      cluster.drive(5000)

      // `cut` is the set of broken links, with one entry for each direction.
      cluster.world.cut.delete(`${from}>${to}`)
      cluster.world.cut.delete(`${to}>${from}`)
      cluster.drive(10_000)

      const decidedBefore = cluster.decided
      cluster.drive(10_000)
      const isDecidingSteadily = cluster.decided > decidedBefore + 10
      expect(isDecidingSteadily).toBe(resumes)
    },
  )
})
