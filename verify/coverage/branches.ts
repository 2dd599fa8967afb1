import { globSync, readFileSync } from 'node:fs'
import type { Profiler } from 'node:inspector'
import { Session } from 'node:inspector/promises'
import { positiveInteger, readOptions, runProgram, WrongOption } from '../../bench/src/options.ts'

const usage = `Lists the branches of an engine and of the member that the engine's campaign never takes.

  npm run coverage:branches -- [OPTIONS]

  --engine NAME    raft (default), multi-paxos or pbft
  --seeds N        number of seeds (default 100)
  --seed N         first seed (default 1)

Exit code 0: the list was printed. 1: a run violated an invariant. 2: wrong usage.
`

// profiler.ts has this URL too, but importing it would start a second, coarser measurement.
const sourceRoot = new URL('../../packages/synod/src/', import.meta.url)

const engines = ['raft', 'multi-paxos', 'pbft']

/** The number of characters that are printed of each branch. */
const excerptLength = 110

interface Options {
  readonly engine: string
  readonly seeds: number
  readonly firstSeed: number
}

function read(args: string[]): Options {
  const values = readOptions(args, {
    engine: { type: 'string', default: 'raft' },
    seeds: { type: 'string', default: '100' },
    seed: { type: 'string', default: '1' },
  })
  const { engine } = values
  if (!engines.includes(engine)) throw new WrongOption(`--engine is ${engine}: expected one of ${engines.join(', ')}`)

  return {
    engine,
    seeds: positiveInteger('--seeds', values.seeds),
    firstSeed: positiveInteger('--seed', values.seed),
  }
}

/** Runs the seeds, and returns the number of violations. */
async function runCampaign({ engine, seeds, firstSeed }: Options): Promise<number> {
  const { ownSubjects } = await import('synod/internal/lab')
  const { drawPlan, simulate } = await import('synod/internal/simulator')

  let violations = 0
  for (const { subject } of ownSubjects.filter((entry) => entry.subject.name === engine)) {
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
      const { violation } = simulate(subject, drawPlan(subject, seed, { withContests: true }))
      if (violation === undefined) continue

      console.error(`seed ${seed} violates "${violation.invariant}": ${violation.message}`)
      violations++
    }
  }
  return violations
}

/** Describes each block or function that has not run. Stripping the types keeps the offsets of the source. */
function untakenBranches(file: string, source: string, { functions }: Profiler.ScriptCoverage): string[] {
  const untaken = functions.flatMap(({ ranges }) => ranges).filter(({ count }) => count === 0)

  return untaken
    .toSorted((a, b) => a.startOffset - b.startOffset)
    .map(({ startOffset, endOffset }) => {
      const line = source.slice(0, startOffset).split('\n').length
      const code = source.slice(startOffset, endOffset).replaceAll(/\s+/g, ' ').trim()
      return `${file}:${line}  ${code.slice(0, excerptLength)}`
    })
}

async function run(options: Options): Promise<number> {
  const pattern = `{protocols/${options.engine},member}/**/*.ts`
  const files = globSync(pattern, { cwd: sourceRoot, exclude: ['**/*.test.ts'] }).toSorted()
  const sources = new Map(files.map((file) => [file, readFileSync(new URL(file, sourceRoot), 'utf8')]))

  // V8 measures only the code that is loaded after this, and reports nothing about a file that was never loaded.
  const session = new Session()
  session.connect()
  await session.post('Profiler.enable')
  await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true })
  for (const file of files) await import(new URL(file, sourceRoot).href)

  const violations = await runCampaign(options)
  const { result } = await session.post('Profiler.takePreciseCoverage')

  const branches = [...sources].flatMap(([file, source]) => {
    const script = result.find(({ url }) => url === new URL(file, sourceRoot).href)
    if (script === undefined) throw new Error(`V8 reported no coverage for ${file}`)
    return untakenBranches(file, source, script)
  })
  console.log(branches.join('\n'))
  console.log(`\n${options.seeds} seeds of ${options.engine} never took these ${branches.length} branches.`)
  return violations === 0 ? 0 : 1
}

process.exitCode = await runProgram({ name: 'coverage:branches', usage, read, run }, process.argv.slice(2))
