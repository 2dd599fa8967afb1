import type { EngineName } from '../../assembly/names/index.ts'
import { chance, Draws, pick } from '../../simulator/index.ts'
import { engines } from '../plan.ts'

/** What one seed of `synod simulate libsql` does. The seed also determines the calls and the faults. */
export interface LibsqlPlan {
  readonly seed: number
  readonly engine: EngineName
  readonly members: 3 | 5
  /** The limit on a transaction, in milliseconds. */
  readonly timeLimit: number
  /** The calls during the faults. */
  readonly mix: 'all' | 'lone'
  /** Whether the simulator adds its own faults. Without them, many more transactions run, and meet `AimedFaults`. */
  readonly hasRandomFaults: boolean
  /** Whether members keep their log as in production. Otherwise they replace it with snapshots all the time. */
  readonly keepsLog: boolean
}

/** With a shorter limit than this, a slow message suffices for the leader to take the lock from its holder. */
export const ampleTimeLimit = 1000

export function libsqlPlanOf(seed: number): LibsqlPlan {
  const stream = new Draws(seed).for('plan')
  const mix = chance(stream, 0.15) ? 'lone' : 'all'

  return {
    seed,
    engine: pick(stream, engines),
    members: chance(stream, 0.1) ? 5 : 3,
    timeLimit: pick(stream, [30, 150, ampleTimeLimit, ampleTimeLimit]),
    mix,
    hasRandomFaults: chance(stream, 0.5) || mix === 'lone',
    keepsLog: chance(stream, 0.2),
  }
}

export function libsqlPlanText(plan: LibsqlPlan): string {
  const parts = [`${plan.members} members of ${plan.engine}`, `a time limit of ${plan.timeLimit} ms`]
  if (plan.mix === 'lone') parts.push('no interactive transactions during the faults')
  if (plan.hasRandomFaults) parts.push('random faults')
  if (plan.keepsLog) parts.push('a long log')
  return parts.join('; ')
}
