import { expect, test } from 'vitest'
import { memberConfigs } from '../member-program.ts'
import { intercept } from '../node/interception.ts'
import { runSeed } from '../run.ts'
import type { SimulatedWorld } from '../simulated-world.ts'
import { checkAcknowledgedChange } from './acknowledged-change.ts'
import { enableAuthentication } from './permissions.ts'
import { Trial } from './trial.ts'

// Goal: a crash never takes back a change to the permissions at the member that acknowledged it.
// Method: run `checkAcknowledgedChange`, a check of `synod simulate server`, in a simulated cluster of three. The check
// makes a change through one member, crashes all members, and restarts only that member. It throws if the member then
// serves a call that the change forbids. With users, the change withdraws a permission. Without them, it enables
// authentication.

test.each([
  { engine: 'raft', hasUsers: false },
  { engine: 'multi-paxos', hasUsers: true },
] as const)(
  'a lone member enforces the change that it acknowledged last, with $engine',
  async ({ engine, hasUsers }) => {
    const counts = new Map<string, number>()
    const scenario = async (world: SimulatedWorld): Promise<void> => {
      const trial = new Trial(world, hasUsers, counts)
      if (hasUsers) await enableAuthentication(trial)
      await checkAcknowledgedChange(trial)
    }
    const setup = { configs: memberConfigs(3, engine), faults: [], timeLimit: 100_000, scenario }

    const seed = 1
    // Until `restoreNode` is called, the APIs of Node.js follow the simulation.
    const restoreNode = intercept()
    const { failure } = await runSeed(setup, seed).finally(restoreNode)

    expect(failure).toBeUndefined()
    // The count shows that the check got as far as its verdict.
    expect(counts.get('lone members that had to enforce an acknowledged change')).toBe(1)
  },
)
