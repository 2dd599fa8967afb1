import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { resolveSourceDirectly } from './direct-resolve.ts'
import { readExploredMutants, rowOf, writeExploredMutants, type Caught } from './explored-mutants.ts'
import { mutate, mutantNamed } from './mutant.ts'

const usage = `Searches for the protocols' mutants with the model checker.

  npm run mutants:explorer [-- [--record] [--at-most STATES] [NAME...]]

  NAME              run the mutants whose names contain this text
  --at-most STATES  run the mutants that were found within this number of states
  --record          write the results to verify/mutants/explorer.json

Each mutant is checked in its own process, within the bounds in verify/mutants/explorer.json. A control run then checks
the same number of states without the bug, and must find no violation.

Exit codes: 0 all were found as recorded, 1 some were not.
`

/** A mutant that is not found within this many states counts as not found. */
const maxStates = 8_000_000

/** The output of a process that explores one mutant. */
type Explored = Omit<Caught, 'model' | 'bounds'> | { readonly states: number }

resolveSourceDirectly()

// The program starts itself with `--one NAME` for each mutant. The control runs share the first process.
const [first, ...rest] = process.argv.slice(2)
if (first === '--one') console.log(JSON.stringify(await exploreHere(rest[0] ?? '')))
else process.exitCode = await checkAll(process.argv.slice(2))

async function checkAll(args: readonly string[]): Promise<number> {
  const options = { record: { type: 'boolean' }, 'at-most': { type: 'string' }, help: { type: 'boolean' } } as const
  const { values, positionals: names } = parseArgs({ args: [...args], allowPositionals: true, options })
  if (values.help === true) {
    console.log(usage)
    return 0
  }

  const recorded = readExploredMutants()
  const statesMax = Number(values['at-most'] ?? Infinity)
  const chosen = Object.entries(recorded.caught).filter(
    ([name, { states }]) => states <= statesMax && (names.length === 0 || names.some((part) => name.includes(part))),
  )

  const found: Record<string, Caught> = {}
  let failed = 0
  for (const [name, expected] of chosen) {
    const outcome = exploreInChild(name)
    const actual = 'property' in outcome ? { ...expected, ...outcome } : undefined
    const control = await exploreHere(name, outcome.states)
    const why = mismatch(values.record === true ? actual : expected, outcome, control)

    if (actual !== undefined) found[name] = actual
    if (why !== undefined) failed++
    console.log(why === undefined ? `✓ ${rowOf(name, actual ?? expected).join('  ')}` : `✗ ${name}: ${why}`)
  }

  if (values.record === true) writeExploredMutants({ ...recorded, caught: { ...recorded.caught, ...found } })
  console.log(`${chosen.length - failed} of ${chosen.length} are found`)
  return failed === 0 ? 0 : 1
}

/** Returns why the exploration does not match the record, or undefined if it does. */
function mismatch(expected: Caught | undefined, outcome: Explored, control: Explored): string | undefined {
  if (expected === undefined || !('property' in outcome)) return `not found in ${outcome.states} states`
  if ('property' in control) return `${control.property} is violated without it, too`

  const { property, events, states } = outcome
  if (property === expected.property && events === expected.events && states === expected.states) return undefined
  return `expected ${expected.events} events, ${expected.states} states, "${expected.property}"; got ${events}, ${states}, "${property}"`
}

/** Explores with the mutant, which needs a new process. */
function exploreInChild(name: string): Explored {
  const words = ['-C', '@synod/source', fileURLToPath(import.meta.url), '--one', name]

  const { status, stdout, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8' })
  if (status !== 0) throw new Error(`${name} could not be explored:\n${stderr}`)
  return JSON.parse(stdout) as Explored
}

/** Explores with the mutant. With `controlStates`, explores that many states without it instead. */
async function exploreHere(name: string, controlStates?: number): Promise<Explored> {
  if (controlStates === undefined) mutate(mutantNamed(name))

  // Imported only here, because a mutant has no effect on a module that is already loaded.
  const { search } = await import('synod/internal/explorer')
  const { ownModels } = await import('synod/internal/lab')

  const { model: wanted = '', bounds = {} } = readExploredMutants().caught[name] ?? {}
  const model = ownModels.find(({ name: modelName }) => modelName === wanted)
  if (model === undefined)
    throw new Error(`verify/mutants/explorer.json does not say in which model to look for ${name}`)

  const defaults = model.parameters.map((parameter) => [parameter.name, parameter.fallback] as const)
  const space = model.space({ ...Object.fromEntries(defaults), ...bounds })
  const { states, findings } = search(space, { maxStates: controlStates ?? maxStates })
  const found = findings.find(({ kind }) => kind === 'always')
  return found === undefined ? { states } : { property: found.property, events: found.path.length, states }
}
