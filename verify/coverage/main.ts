import { execFileSync } from 'node:child_process'
import { existsSync, globSync, mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readOptions, runProgram, positiveInteger } from '../../bench/src/options.ts'
import { sourceRoot, takeCoverage, type FunctionCoverage } from './profiler.ts'

const usage = `Lists the functions of the member, the engines and synod/libsql that no simulation runs. For the member and
the engines, it also checks that verify/README.md names a test or a reason for each.

  npm run coverage -- [--seeds N]    number of seeds per campaign (default 60)

Exit code 0: every function is accounted for. 1: some are not, or a test failed. 2: wrong usage.
`

const root = join(import.meta.dirname, '../..')
const engines = ['raft', 'multi-paxos', 'pbft']
const memberFiles = filesIn(['member', 'journal', 'machine', ...engines.map((engine) => `protocols/${engine}`)])
/** Their other tests start real processes, which are not measured. So their unreached functions are only listed. */
const databaseFiles = filesIn(['libsql'])
const simulationTests = [
  'packages/server/src/simulation',
  'verify/campaigns/server',
  'packages/synod/src/testing/replicas',
]

function filesIn(folders: readonly string[]): string[] {
  return globSync(
    folders.map((folder) => `${folder}/**/*.ts`),
    { cwd: sourceRoot, exclude: ['**/*.test.ts'] },
  )
}

/** Reads the two tables in the README's section on coverage. */
function readTables(): { tests: string[]; exemptions: string[] } {
  const sections = readFileSync(join(root, 'verify/README.md'), 'utf8').split(/^## /m)
  const text = sections.find((section) => section.startsWith('Coverage\n')) ?? ''
  const tests = text.match(/(?<=\]\(\.\.\/)\S+?\.test\.ts(?=\))/g)
  if (tests === null) throw new Error('verify/README.md lists no tests under "Coverage"')

  // Vitest would ignore a path that matches nothing.
  const missing = [...simulationTests, ...tests].filter((path) => !existsSync(join(root, path)))
  if (missing.length > 0) throw new Error(`these tests do not exist: ${missing.join(', ')}`)
  return { tests, exemptions: text.match(/(?<=^\| `)\S+\.ts [^`]+/gm) ?? [] }
}

async function runCampaigns(seeds: number): Promise<FunctionCoverage[]> {
  // V8 reports nothing about a file that was never loaded.
  for (const file of [...memberFiles, ...databaseFiles]) await import(new URL(file, sourceRoot).href)

  await runEngines(seeds)
  await runDatabase(seeds)
  return takeCoverage()
}

async function runEngines(seeds: number): Promise<void> {
  const { ownSubjects } = await import('synod/internal/lab')
  const { drawPlan, simulate } = await import('synod/internal/simulator')
  for (const { subject } of ownSubjects.filter((entry) => engines.includes(entry.subject.name))) {
    console.log(`${subject.name}: seeds 1 to ${seeds}`)
    for (let seed = 1; seed <= seeds; seed++) {
      const { violation } = simulate(subject, drawPlan(subject, seed, { withContests: true }))
      if (violation !== undefined) throw new Error(`${subject.name}, seed ${seed}: ${violation.message}`)
    }
  }
}

async function runDatabase(seeds: number): Promise<void> {
  const { libsqlPlanOf, pagesPlanOf, runLibsqlPlan, runPagesPlan } = await import('../campaigns/replicate/index.ts')
  const campaigns = {
    libsql: async (seed: number) => runLibsqlPlan(libsqlPlanOf(seed)),
    pages: async (seed: number) => runPagesPlan(pagesPlanOf(seed)),
  }

  for (const [name, runSeed] of Object.entries(campaigns)) {
    console.log(`${name}: seeds 1 to ${seeds}`)
    for (let seed = 1; seed <= seeds; seed++) {
      const { failure } = await runSeed(seed)
      if (failure !== undefined) throw new Error(`${name}, seed ${seed}: ${failure.check}: ${failure.details}`)
    }
  }
}

/** Throws if a test fails. Code in the tests' child processes is not measured. */
function runTests(paths: readonly string[]): FunctionCoverage[] {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-coverage-'))
  const env = { ...process.env, SYNOD_COVERAGE: folder.path }
  const args = ['node_modules/vitest/vitest.mjs', 'run', '--reporter=dot', ...paths]
  execFileSync(process.execPath, args, { cwd: root, env, stdio: 'inherit' })
  return readdirSync(folder.path).flatMap(
    (name) => JSON.parse(readFileSync(join(folder.path, name), 'utf8')) as FunctionCoverage[],
  )
}

/** Returns `FILE NAME` for each function of these files that has run in none of the measurements. */
function unreached(files: readonly string[], coverage: readonly FunctionCoverage[]): string[] {
  const measured = coverage.filter(({ file }) => files.includes(file))
  if (measured.length === 0) throw new Error(`V8 reported no coverage for ${sourceRoot.href}`)

  const idOf = ({ file, offset }: FunctionCoverage): string => `${file}:${offset}`
  const reached = new Set(measured.filter(({ hasRun }) => hasRun).map(idOf))
  const names = measured.filter((entry) => !reached.has(idOf(entry))).map(({ file, name }) => `${file} ${name}`)
  return [...new Set(names)].toSorted()
}

function printList(heading: string, names: readonly string[]): void {
  console.log([`\n${heading}: ${names.length}`, ...names].join('\n  '))
}

function read(args: string[]): number {
  return positiveInteger('--seeds', readOptions(args, { seeds: { type: 'string', default: '60' } }).seeds)
}

async function run(seeds: number): Promise<number> {
  const { tests, exemptions } = readTables()
  const simulated = [...(await runCampaigns(seeds)), ...runTests(simulationTests)]
  printList('Functions of the member and the engines that no simulation runs', unreached(memberFiles, simulated))
  printList('Functions of synod/libsql that no simulation runs', unreached(databaseFiles, simulated))

  const tested = [...simulated, ...runTests(tests)]
  const untested = unreached(memberFiles, tested).filter((name) => !exemptions.includes(name))
  printList('Functions that need a test or a reason in verify/README.md', untested)
  return untested.length === 0 ? 0 : 1
}

process.exitCode = await runProgram({ name: 'coverage', usage, read, run }, process.argv.slice(2))
