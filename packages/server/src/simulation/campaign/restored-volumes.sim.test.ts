import { expect, test } from 'vitest'
import { memberConfigs } from '../member-program.ts'
import { intercept } from '../node/interception.ts'
import { runSeed } from '../run.ts'
import type { SimulatedWorld } from '../simulated-world.ts'
import { checkRestoredVolumes } from './restored-volumes.ts'
import { Trial } from './trial.ts'

// Goal: a cluster continues from restored volumes, and its clients notice. Method: the campaign's check alone.

test.each(['raft', 'multi-paxos'] as const)(
  'no revision is reused, and watches and leases end, with %s',
  async (engine) => {
    const counts = new Map<string, number>()
    const scenario = async (world: SimulatedWorld): Promise<void> =>
      checkRestoredVolumes(new Trial(world, false, counts))
    const setup = { configs: memberConfigs(3, engine), faults: [], timeLimit: 200_000, scenario }

    const restore = intercept()
    const { failure } = await runSeed(setup, 1).finally(restore)

    expect(failure).toBeUndefined()
    expect(counts.get('recoveries from restored volumes')).toBe(1)
  },
)
