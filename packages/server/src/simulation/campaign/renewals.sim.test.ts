import { expect, test } from 'vitest'
import { memberConfigs } from '../member-program.ts'
import { intercept } from '../node/interception.ts'
import { runSeed } from '../run.ts'
import type { SimulatedWorld } from '../simulated-world.ts'
import { checkRenewals } from './renewals.ts'
import { Trial } from './trial.ts'

// Goal: a leader change never shortens a renewed lease.
// Method: run `checkRenewals`, a check of `synod simulate server`, in a simulated cluster of three. It renews eight
// leases, cuts the leader's power, and throws if the new leader gives a lease less time than its renewal promised.

test.each(['raft', 'multi-paxos'] as const)(
  'a new leader honors every acknowledged renewal, with %s',
  async (engine) => {
    const counts = new Map<string, number>()
    const hasUsers = false
    const scenario = async (world: SimulatedWorld): Promise<void> => checkRenewals(new Trial(world, hasUsers, counts))
    const setup = { configs: memberConfigs(3, engine), faults: [], timeLimit: 100_000, scenario }

    const seed = 1
    const restoreNode = intercept()
    const { failure } = await runSeed(setup, seed).finally(restoreNode)

    expect(failure).toBeUndefined()
    expect(counts.get('renewals that a new leader had to honor')).toBe(8)
  },
)
