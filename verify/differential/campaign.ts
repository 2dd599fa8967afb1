import type { PathCounts } from './cluster.ts'
import { compare, type Failure } from './compare.ts'
import { generateScenario } from './generate/rounds.ts'
import { statementsOf } from './scenario.ts'

/** Some paths need certain features or a certain timing. More than one seed in three takes each of them. */
export const seedsForAllPaths = 40

/** Compares the scenarios of several seeds, and adds up what they have covered. */
export class Campaign {
  seeds = 0
  calls = 0
  statements = 0
  private readonly paths = new Map<string, number>()

  async run(seed: number): Promise<Failure | undefined> {
    const scenario = generateScenario(seed)
    const { failure, paths } = await compare(scenario)

    const completed = failure?.scenario ?? scenario
    this.seeds++
    this.statements += statementsOf(completed).length
    for (const { bursts } of completed) for (const { calls } of bursts) this.calls += calls.length
    for (const [path, count] of paths) this.paths.set(path, (this.paths.get(path) ?? 0) + count)

    return failure
  }

  get pathCounts(): PathCounts {
    return this.paths
  }

  /** The paths that the members report, but that no statement has taken. */
  get missedPaths(): string[] {
    return [...this.paths.keys()].filter((path) => this.paths.get(path) === 0)
  }
}

export function repeatCommand(seed: number): string {
  return `npm run differential -- --seed ${seed}`
}
