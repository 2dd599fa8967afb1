import { engineNames, faultModels, type EngineName } from 'synod/internal/assembly/names'
import { chance, Draws, pick } from 'synod/internal/simulator'
import { hasNodeSqlite } from '../../../packages/synod/src/sqlite/node-sqlite.ts'
import type { SimulatedTimeouts } from '../../../packages/synod/src/testing/replicas/simulated-replicas-options.ts'
import { drawCommands } from './command-mix.ts'
import type { CommandName } from './ledger-commands.ts'
import { timePlanOf, timePlanText, type TimePlan } from './time/plan.ts'
import { drawTimeouts, timeoutsText } from './timeouts.ts'
import { weightsText, type Weights } from './weights.ts'

/** What a seed does that deploys code under load. The seed also determines the calls and the faults. */
export interface Plan {
  readonly seed: number
  readonly engine: EngineName
  readonly storage: 'collections' | 'sqlite'
  /** What the deployments change. `Builds` makes their code. */
  readonly change: 'code' | 'option' | 'adoption' | 'conversion'
  readonly members: 3 | 5
  /** Whether members keep their log as in production. Otherwise they replace it with snapshots all the time. */
  readonly keepsLog: boolean
  /** How long the operator waits for steady members while the faults go on. */
  readonly unsteadyMsMax: number
  /** Whether a member joins after the last deployment. */
  readonly hasJoin: boolean
  readonly hasOverflows: boolean
  readonly hasSlowCommands: boolean
  /** The mix of the commands, except for the slow ones. */
  readonly commands: Weights<CommandName>
  readonly timeouts: SimulatedTimeouts
  /** Tests set this for a lighter load. The default depends on the number of members. */
  readonly callersPerMember?: number
}

/** A Byzantine engine cannot run commands on the leader. */
export const engines: readonly EngineName[] = engineNames.filter((name) => !faultModels[name].isByzantine)

const changeTexts: Readonly<Record<Plan['change'], string>> = {
  code: 'each deployment brings other code',
  option: "`execution: 'leader'` is turned on, off and on again",
  adoption: "`execution: 'leader'` is turned on, and then the code changes",
  conversion: "an immutable state becomes collections with `execution: 'leader'`",
}

export function planOf(seed: number): Plan | TimePlan {
  return timePlanOf(seed) ?? deploymentPlanOf(seed)
}

export function isTimePlan(plan: Plan | TimePlan): plan is TimePlan {
  return 'skewMaxMs' in plan
}

/** On a Node.js that cannot run `sqlite()`, the seeds that would use it use collections. */
function deploymentPlanOf(seed: number): Plan {
  const draws = new Draws(seed)
  const stream = draws.for('plan')
  const engine = pick(stream, engines)
  const change = pick(stream, ['code', 'code', 'option', 'adoption', 'conversion'] as const)
  const wantsSqlite = chance(stream, 0.4) && change !== 'conversion'
  const hasSlowCommands = chance(stream, 0.35)

  const plan = {
    seed,
    engine,
    storage: wantsSqlite && hasNodeSqlite() ? 'sqlite' : 'collections',
    change,
    unsteadyMsMax: 20_000,
    // With five members, a slow command can block two leaders while the others go on.
    members: chance(stream, hasSlowCommands ? 0.7 : 0.1) ? 5 : 3,
    // After an adoption, a member that joins must not replay the commands that ran on every member.
    keepsLog: chance(stream, change === 'adoption' ? 0.8 : 0.1),
    hasJoin: chance(stream, change === 'adoption' ? 0.8 : 0.25),
    hasOverflows: chance(stream, 0.5),
    hasSlowCommands,
  } as const

  // A slow command must be applied after the faults, and would outlast a short timeout.
  const timeoutStream = draws.for('timeouts')
  const areShort = !hasSlowCommands && chance(timeoutStream, 0.5)

  return {
    ...plan,
    commands: drawCommands(draws.for('commands'), plan),
    timeouts: drawTimeouts(timeoutStream, { areShort }),
  }
}

export function planText(plan: Plan | TimePlan): string {
  if (isTimePlan(plan)) return timePlanText(plan)

  const parts = [`${plan.storage} on ${plan.members} members of ${plan.engine}`, changeTexts[plan.change]]
  if (plan.keepsLog) parts.push('a long log')
  if (plan.hasJoin) parts.push('a member joins')
  if (plan.hasOverflows) parts.push('stack overflows')
  if (plan.hasSlowCommands) parts.push('slow commands')
  parts.push(weightsText(plan.commands), timeoutsText(plan.timeouts))
  return parts.join('; ')
}
