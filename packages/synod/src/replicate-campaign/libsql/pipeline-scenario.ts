import { changeLeader } from '../operator.ts'
import { pause } from '../trial.ts'
import { chooseFrom } from './caller.ts'
import { checkHistory } from './history.ts'
import { createTables, finalStates } from './scenario.ts'
import type { LibsqlTrial } from './trial.ts'
import { mixOf } from './workload.ts'

const rounds = 8
const roundMsMax = 1000

/**
 * A few callers send calls that they do not await, while the write lock and the leader move. In a long run, most calls
 * wait behind transactions, where few rules about their order apply.
 */
export async function playPipelineScenario(trial: LibsqlTrial): Promise<void> {
  const { plan, checks, calls } = trial

  await createTables(trial)
  await trial.underLoad(mixOf(plan.load.weights), async () => playFaults(trial))

  checkHistory(checks, calls, await finalStates(trial))
}

async function playFaults(trial: LibsqlTrial): Promise<void> {
  const { replicas, aimedFaults } = trial
  aimedFaults.begin()

  for (let round = 0; round < rounds; round++) {
    await pause(trial, roundMsMax)

    if (replicas.choose(2) === 0) await changeLeader(trial)
    else aimedFaults.mayStrike(chooseFrom(replicas, replicas.members), 2)
  }

  await aimedFaults.end()
  await replicas.heal()
}
