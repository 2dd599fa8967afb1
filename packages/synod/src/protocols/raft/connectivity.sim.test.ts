import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import type { EngineNode } from '../../lab/log-engine/suite/engine-world.ts'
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
// CheckQuorum. Method: each cell of the table is a minute of virtual time under load. The worst outcome of several
// seeds counts.
const settings = [
  { name: 'both', preVote: true, checkQuorum: true },
  { name: 'Pre-Vote only', preVote: true, checkQuorum: false },
  { name: 'CheckQuorum only', preVote: false, checkQuorum: true },
  { name: 'neither', preVote: false, checkQuorum: false },
]
const seeds = [1, 2]

function clusterWith(fault: LinkFault, preVote: boolean, checkQuorum: boolean, seed: number): FaultyRaft {
  const parts = {
    name: 'Raft',
    create: (env: RaftEnvironment) => new Raft(env, { ...defaultRaftOptions, preVote, checkQuorum }),
    invariants: raftInvariants,
    look: (node: EngineNode<RaftState>) => node,
  }
  return new FaultyCluster(parts, fault, seed)
}

describe("the README's table has the measured outcome for each setting", () => {
  const readme = readFileSync(new URL('README.md', import.meta.url), 'utf8')

  test.each([...linkFaults, constrainedAndBehind].map((fault) => [fault.name, fault] as const))('%s', (_, fault) => {
    const measured = settings.map(({ preVote, checkQuorum }) => {
      const met = new Set(seeds.map((seed) => clusterWith(fault, preVote, checkQuorum, seed).outcome().outcome))
      // `outcomes` is ordered from best to worst.
      return outcomes.findLast((outcome) => met.has(outcome))
    })

    expect(measured).toEqual(promisedIn(readme, fault))
  })
})

// Here and below, `clusterWith(fault, true, true, seed)` turns both options on. The election timeout is 1000 ms.
describe('with Pre-Vote and CheckQuorum, if some member reaches a quorum and has every committed entry', () => {
  test.each(linkFaults.map((fault) => [fault.name, fault] as const))(
    '%s: a stable leader within ten election timeouts',
    (_, fault) => {
      for (const seed of [11, 12, 13]) {
        const { outcome, settledAfter } = clusterWith(fault, true, true, seed).outcome()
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
    const { world, drive } = constrained()
    drive(60_000)

    expect(world.leader()).toBeUndefined()
    const { decided: known } = world.engine('b').status
    for (const id of ['c', 'd']) expect(world.engine(id).status.decided).toBe(known)
  })

  test.each([
    ['bc', true],
    ['bd', true],
    ['cd', true],
    // e has entries that no other member has, and reaches no quorum by this link either.
    ['be', false],
    ['ae', false],
  ])('the link %s works again: progress resumes within ten election timeouts is %s', (link, resumes) => {
    const { world, drive, decided } = constrained()
    drive(20_000)

    const from = link.charAt(0)
    const to = link.charAt(1)
    world.cut.delete(`${from}>${to}`)
    world.cut.delete(`${to}>${from}`)

    drive(10_000)
    const before = decided()
    drive(10_000)
    expect(decided() > before + 10).toBe(resumes)
  })

  /** `drive` runs the cluster under load for that many milliseconds, and `decided` says how much it has decided. */
  function constrained(): { world: FaultyRaft['world']; drive: (time: number) => void; decided: () => number } {
    const cluster = clusterWith(constrainedAndBehind, true, true, 1)
    return { world: cluster.world, drive: (time) => cluster.drive(time), decided: () => cluster.decided }
  }
})
