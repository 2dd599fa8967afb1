import { expect, test } from 'vitest'
import { memberConfigs } from '../member-program.ts'
import { intercept } from '../node/interception.ts'
import { runSeed } from '../run.ts'
import type { SimulatedWorld } from '../simulated-world.ts'
import { checkRestoredVolumes } from './restored-volumes.ts'
import { Trial } from './trial.ts'

// Goal: a cluster continues from restored volumes, and its clients notice.
// Method: run `checkRestoredVolumes`, a check of `synod simulate server`, in a simulated cluster of three. It puts
// older copies of the members' disks back. It throws if a revision is then used twice, if a watch from before does not
// fail as `Compacted`, or if the holder of a lease is not told.

test.each(['raft', 'multi-paxos'] as const)(
  'no revision is reused, and watches and leases end, with %s',
  async (engine) => {
    const counts = new Map<string, number>()
    const hasUsers = false
    const scenario = async (world: SimulatedWorld): Promise<void> =>
      checkRestoredVolumes(new Trial(world, hasUsers, counts))
    const setup = { configs: memberConfigs(3, engine), faults: [], timeLimit: 200_000, scenario }

    const seed = 1
    const restoreNode = intercept()
    const { failure } = await runSeed(setup, seed).finally(restoreNode)

    expect(failure).toBeUndefined()
    // The count shows that the check got as far as its verdict.
    expect(counts.get('recoveries from restored volumes')).toBe(1)
  },
)
