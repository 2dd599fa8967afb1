import { expect, test } from 'vitest'
import { memberConfigs } from '../member-program.ts'
import { intercept } from '../node/interception.ts'
import { runSeed } from '../run.ts'
import type { SimulatedWorld } from '../simulated-world.ts'
import { checkRenewals } from './renewals.ts'
import { Trial } from './trial.ts'

// Goal: a leader change never shortens a renewed lease. Method: the campaign's check alone, on an idle cluster.

test.each(['raft', 'multi-paxos'] as const)(
  'a new leader honors every acknowledged renewal, with %s',
  async (engine) => {
    const counts = new Map<string, number>()
    const scenario = async (world: SimulatedWorld): Promise<void> => checkRenewals(new Trial(world, false, counts))
    const setup = { configs: memberConfigs(3, engine), faults: [], timeLimit: 100_000, scenario }

    const restore = intercept()
    const { failure } = await runSeed(setup, 1).finally(restore)

    expect(failure).toBeUndefined()
    expect(counts.get('renewals that a new leader had to honor')).toBe(8)
  },
)
