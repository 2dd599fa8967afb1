import { globSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { runCommand, UsageError } from './command.ts'
import { drawSample, type RandomMutation } from './random-sample.ts'
import { selectionOf, TestPool, type TestResult } from './test-pool.ts'
import { filesWithKind } from '../../../scripts/vitest/settings.ts'
import { sideBySide } from '../../side-by-side.ts'

const usage = `Measures how many random mutations the unit tests catch.

  npm run mutants:random [-- OPTIONS] [NAME...]

  NAME         run only these mutations of the sample, as named in an earlier run
  --seed N     selects the sample (default: 1)
  --count N    the size of the sample (default: 300)
  --seconds N  the CPU time of the tests that are chosen for one mutation (default: 4)
  --jobs N     the number of parallel processes (default: 1)

Exit codes: 0 measured, 1 the control run failed, 2 invalid command line.
`

const testFiles = '{packages/synod/{src,test},packages/server/src/etcd,verify/formats}/**/*.test.ts'

/** The estimated CPU time to load one more test file. */
const secondsPerFile = 0.05

function unitTestFiles(): string[] {
  return globSync(testFiles, { exclude: [filesWithKind] }).toSorted()
}

/** Runs the tests with every mutation switched off, and records which mutations each test reaches. */
async function runControl(sources: string, jobs: number): Promise<readonly TestResult[]> {
  using pool = new TestPool({ bail: false })
  const files = unitTestFiles().map((file) => ({ file }))
  const shares = [...Map.groupBy(files, (_, i) => i % jobs).values()]
  const results = await Promise.all(
    shares.map((share) => pool.run({ mutant: { sources }, files: share, cpuSeconds: 3600 })),
  )
  for (const { verdict } of results)
    if (verdict.outcome === 'error') throw new Error(`the control run failed: ${verdict.why}`)

  const tests = results.flatMap((result) => result.tests)
  for (const { file, title, error } of tests)
    if (error !== undefined) console.log(`left out, because it fails without a mutation: ${file}: ${title}: ${error}`)

  const passed = tests.filter(({ error }) => error === undefined)
  console.log(`control run: ${passed.length} of ${tests.length} tests in ${files.length} files passed`)
  return passed
}

function testsReaching({ id }: RandomMutation, tests: readonly TestResult[]): readonly TestResult[] {
  const direct = new Set(tests.filter(({ meta }) => meta.coverage?.during.includes(id) === true))
  const files = new Set(tests.filter(({ meta }) => meta.coverage?.before.includes(id) === true).map(({ file }) => file))
  // Code that runs only outside tests, such as a constant's initializer, may affect any test.
  if (direct.size === 0 && files.size > 0) return tests
  return tests.filter((test) => direct.has(test) || files.has(test.file))
}

/** Chooses the cheapest tests that fit the budget, and at least one. Tests near the mutation count as cheaper. */
function chooseTests({ module }: RandomMutation, tests: readonly TestResult[], budget: number): TestResult[] {
  const folder = /src(?:\/protocols)?(\/[^/]+\/)/.exec(module)?.[1] ?? ''
  const rank = (test: TestResult): number =>
    (secondsOf(test) + secondsPerFile) /
    (test.file.includes(folder) || test.file.startsWith('verify/formats/') ? 10 : 1) /
    (test.file.includes(basename(module, '.ts')) ? 5 : 1)

  const chosen: TestResult[] = []
  let seconds = 0
  for (const test of tests.toSorted((a, b) => rank(a) - rank(b))) {
    if (seconds >= budget) break
    seconds += secondsOf(test) + (chosen.some(({ file }) => file === test.file) ? 0 : secondsPerFile)
    chosen.push(test)
  }
  return chosen
}

function secondsOf({ meta }: TestResult): number {
  return meta.coverage?.cpuSeconds ?? 0
}

await runCommand(usage, { seed: 1, count: 300, seconds: 4, jobs: 1 }, async ({ seed, count, seconds, jobs }, names) => {
  const sample = await drawSample(seed, count)
  const unknown = names.find((name) => !sample.mutations.some((mutation) => mutation.name === name))
  if (unknown !== undefined) throw new UsageError(`the sample has no mutation ${unknown}`)
  const mutations = sample.mutations.filter(({ name }) => names.length === 0 || names.includes(name))
  console.log(`seed ${seed}: ${mutations.length} of ${sample.population} mutations`)

  using folder = mkdtempDisposableSync(join(tmpdir(), 'synod-mutations-'))
  const sources = join(folder.path, 'sources.json')
  writeFileSync(sources, JSON.stringify(sample.sources))
  const tests = await runControl(sources, jobs)

  using pool = new TestPool({ bail: true })
  const totals = { caught: 0, survived: 0, unreached: 0, timeout: 0, error: 0 }
  const tryOne = async (mutation: RandomMutation): Promise<[keyof typeof totals, string]> => {
    const reaching = testsReaching(mutation, tests)
    if (reaching.length === 0) return ['unreached', 'no test runs this code']

    const mutant = { sources: join(folder.path, `${mutation.id}.json`), active: mutation.id }
    writeFileSync(mutant.sources, JSON.stringify({ [mutation.module]: sample.sources[mutation.module] }))
    const chosen = chooseTests(mutation, reaching, seconds)
    const cpuSeconds = 15 + 2 * chosen.reduce((sum, test) => sum + secondsOf(test), 0)

    const { verdict, tests: ran } = await pool.run({ mutant, files: selectionOf(chosen), cpuSeconds })
    if (verdict.outcome === 'caught') return ['caught', `${verdict.by.file}: ${verdict.by.title}: ${verdict.by.error}`]
    return [verdict.outcome, `after ${ran.length} of ${reaching.length} tests: ${verdict.why}`]
  }

  await sideBySide(mutations, jobs, tryOne, ({ name, description }, [outcome, detail]) => {
    totals[outcome]++
    console.log(`${outcome.padEnd(9)} ${name} ${description}\n  ${detail.split('\n')[0]}`)
  })
  console.table(totals)
  return 0
})
