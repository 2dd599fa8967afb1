import { engineNames, faultModels, type EngineName } from '../assembly/names/index.ts'
import { Draws, pick } from '../simulator/index.ts'
import { hasNodeSqlite } from '../sqlite/node-sqlite.ts'

/** What one seed of the campaign does. The seed also determines the calls and the faults. */
export interface Plan {
  readonly seed: number
  readonly engine: EngineName
  readonly storage: 'collections' | 'sqlite'
  /** What the deployments change. `Builds` makes their code. */
  readonly change: 'code' | 'option'
}

/** A Byzantine engine cannot run commands on the leader. */
const engines = engineNames.filter((name) => !faultModels[name].isByzantine)

const changeTexts: Readonly<Record<Plan['change'], string>> = {
  code: 'each deployment brings other code',
  option: "deployments turn `execution: 'leader'` on and off",
}

/** On a Node.js that cannot run `sqlite()`, the seeds that would use it use collections. */
export function planOf(seed: number): Plan {
  const stream = new Draws(seed).for('plan')
  const engine = pick(stream, engines)
  const storage = pick(stream, ['collections', 'sqlite'] as const)
  const change = pick(stream, ['code', 'code', 'option'] as const)

  return { seed, engine, storage: hasNodeSqlite() ? storage : 'collections', change }
}

export function planText({ engine, storage, change }: Plan): string {
  return `${storage} on ${engine}; ${changeTexts[change]}`
}
