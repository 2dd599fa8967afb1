import type { EngineName } from 'synod/internal/assembly/names'
import { Trial } from './trial.ts'
import { memberConfigs } from '../../../packages/server/src/simulation/member-configs.ts'
import { intercept } from '../../../packages/server/src/simulation/node/interception.ts'
import { runSeed } from '../../../packages/server/src/simulation/run.ts'
import type { Run, Setup } from '../../../packages/server/src/simulation/run.ts'

// Runs a seed of the campaign `server`, or one of its checks, in the test's own thread.

/** Runs one seed. Meanwhile, the timers and sockets of Node.js follow the simulation. */
export async function simulateSeed(setup: Setup, seed: number): Promise<Run> {
  const stopIntercepting = intercept()
  return runSeed(setup, seed).finally(stopIntercepting)
}

export interface CheckOptions extends Partial<Pick<Setup, 'timeLimit' | 'bottlenecks' | 'speeds'>> {
  /** Default: 3. */
  readonly members?: number
  /** Default: `raft`. */
  readonly engine?: EngineName
  /** Whether the trial's clients log in. The check must enable authentication itself. Default: false. */
  readonly hasUsers?: boolean
}

export interface CheckOutcome {
  /** What the check has thrown, or any other error of the run. Undefined if there was none. */
  readonly failure: Run['failure']
  /** How often the check has counted each event. */
  readonly counts: ReadonlyMap<string, number>
}

/** Runs `check` with seed 1, in a simulated cluster without random faults. */
export async function simulateCheck(
  options: CheckOptions,
  check: (trial: Trial) => Promise<void>,
): Promise<CheckOutcome> {
  const { members = 3, engine = 'raft', hasUsers = false, ...overrides } = options
  const counts = new Map<string, number>()
  const setup: Setup = {
    configs: memberConfigs(members, engine),
    faults: [],
    timeLimit: 100_000,
    scenario: async (world) => check(new Trial(world, hasUsers, counts)),
    ...overrides,
  }

  const seed = 1
  const { failure } = await simulateSeed(setup, seed)
  return { failure, counts }
}
