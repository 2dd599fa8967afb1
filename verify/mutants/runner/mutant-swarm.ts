import { writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { simulate, type Plan } from 'synod/internal/simulator'
import { raftSubject } from 'synod/internal/lab/raft'
import { runCommand } from './command.ts'
import { huntAll, type Hunted } from './mutant-hunts.ts'
import { ofNames } from './mutant-selection.ts'
import { huntHeadOf, huntRowOf, huntTotals, readSwarm, recorded, swarmFile } from './mutant-table.ts'
import { readMutants, type Mutant } from './mutant.ts'

const defaults = { seeds: 300, seconds: 60, jobs: availableParallelism() }

const usage = `Searches for each bug in verify/mutants with random simulations of Raft, and shrinks the run that finds it.

  npm run mutants:swarm [-- OPTIONS] [MODULE | NAME...]

  MODULE, NAME  select mutants, as for "npm run mutants"
  --seeds N     the maximum number of seeds per mutant (default: ${defaults.seeds})
  --seconds N   the time limit per mutant, plus up to a minute for shrinking (default: ${defaults.seconds})
  --jobs N      the number of parallel processes (default: ${defaults.jobs})

Updates the selected mutants' results in ${swarmFile}, where null means not found.

Exit codes: 0 measured, 1 a search failed or a run also fails without its mutant, 2 invalid command line.
`

async function run(mutants: readonly Mutant[], limits: typeof defaults): Promise<number> {
  const known = new Set(readMutants().map(({ name }) => name))
  const width = Math.max(0, ...mutants.map(({ name }) => name.length))
  const hunts = new Map<string, Hunted>()
  console.log(huntHeadOf(width))
  await huntAll(mutants, { ...limits, failsWithout }, (mutant, hunted) => {
    console.log(huntRowOf(mutant, hunted, width))
    hunts.set(mutant.name, hunted)
    // Written after each mutant, so that an interrupted measurement keeps its results.
    writeFileSync(swarmFile, recorded(readSwarm(), hunts, known))
  })
  console.log(`\n${huntTotals([...hunts.values()])}`)
  return [...hunts.values()].some(({ seeds }) => seeds === undefined) ? 1 : 0
}

/** This process has no mutant. */
function failsWithout(plan: Plan, invariant: string): boolean {
  return simulate(raftSubject, plan).violation?.invariant === invariant
}

await runCommand(usage, defaults, (limits, names) => run(ofNames(readMutants(), names), limits))
