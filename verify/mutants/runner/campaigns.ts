import { randomInt } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { sideBySide } from '../../side-by-side.ts'
import { endJobsAtSignals, Searcher, type Search, type SearchResult } from './campaign-search.ts'
import { selectSample, selectSearches, selectShare, warningForCheck } from './campaign-selection.ts'
import { judgeFolder, judgeShares, shareSeconds, type Verdict } from './campaign-share.ts'
import { runCommand, UsageError } from './command.ts'

/** The largest seed that `synod simulate` accepts. A find with a larger one could not be repeated there. */
const seedMax = 2 ** 31 - 1

const defaults = {
  campaign: '',
  check: '',
  share: false,
  folder: '',
  sample: 20,
  seed: randomInt(1, 2e9),
  seconds: 120,
  jobs: availableParallelism(),
}

const usage = `Plants each mutant that names a campaign, and runs that campaign until it finds the bug.

  npm run mutants:campaigns [-- OPTIONS] [MODULE | NAME | FILE...]

  MODULE, NAME     select mutants, as for "npm run mutants"
  FILE             a patch (.patch or .diff), or a file of mutants (.txt) outside verify/mutants
  --campaign NAME  a protocol, server, replicate, joining, libsql or pages: select its mutants, and use it for bugs that name none
  --check NAME     the same for one check. Violations of other checks are then ignored.
  --share          instead, plant each engine's mutants that affect safety or progress, with at most ${shareSeconds} s for each,
                   and report the share that its campaign finds
  --folder NAME    instead, plant a random sample of the mutants in libsql/pages, libsql/transactions or libsql/hrana that
                   can lose data or give a wrong answer, or the named ones, and report the share that the campaigns find
  --sample N       the size of that sample (default: ${defaults.sample})
  --seed N         the first seed, which also draws the sample (default: a random one)
  --seconds N      the CPU time for each mutant (default: ${defaults.seconds})
  --jobs N         the number of parallel processes (default: ${defaults.jobs})

Exit codes: 0 all were found, or enough with --share or --folder; 1 they were not, or a seed fails without a mutant; 2 invalid
command line.
`

await runCommand(usage, defaults, async (options, words) => {
  const { seed, seconds: secondsMax, jobs, share, folder } = options
  if (seed > seedMax) throw new UsageError(`--seed must be at most ${seedMax}, as for "synod simulate"`)

  const bugs = select(options, words)
  const warning = warningForCheck(options.check)
  if (warning !== undefined) console.warn(warning)

  endJobsAtSignals()
  const seconds = share ? Math.min(secondsMax, shareSeconds) : secondsMax
  const searcher = new Searcher(seed, seconds)
  const width = Math.max('mutant'.length, ...bugs.flat().map(({ name }) => name.length))
  console.log(`From seed ${seed}, with ${seconds} s of CPU time for each mutant.\n`)
  console.log(line(width, ['mutant', 'campaign', 'seed', 'runs', 'CPU', 'found by']))

  const found: Search[] = []
  const report = (searches: Bug, results: readonly SearchResult[]): void => {
    for (const [index, search] of searches.entries()) {
      const result = results[index]
      if (result?.outcome === 'found') found.push(search)
      if (result !== undefined) console.log(line(width, cellsOf(search, result)))
    }
  }
  await sideBySide(bugs, jobs, (searches) => searcher.searchInTurn(searches), report)

  console.log(`\n${found.length} of ${bugs.length} found`)
  let verdict: Verdict = { lines: [], isEnough: found.length === bugs.length }
  if (share) verdict = judgeShares(bugs.flat(), found)
  if (folder !== '') verdict = judgeFolder(folder, found.length, bugs.length)

  for (const shareLine of verdict.lines) console.log(shareLine)
  for (const failure of searcher.failingSeeds) console.log(`Fails without a mutant: ${failure}`)
  return verdict.isEnough && searcher.failingSeeds.length === 0 ? 0 : 1
})

/** The searches for one bug. It is enough that one of them finds it. */
type Bug = readonly Search[]

function select(options: typeof defaults, words: readonly string[]): Bug[] {
  const { share, folder } = options
  if (share && folder !== '') throw new UsageError('use either --share or --folder')
  if (folder !== '') return selectSample(words, options, options)

  const searches = share ? selectShare(words, options) : selectSearches(words, options)
  return searches.map((search) => [search])
}

type Cells = readonly [name: string, campaign: string, seed: string, runs: string, cpu: string, verdict: string]

function cellsOf({ name, campaign, check }: Search, { outcome, seed, runs, cpuSeconds, detail }: SearchResult): Cells {
  const expected = check === undefined ? '' : ` (${check})`
  const verdict = outcome === 'found' ? detail : `${outcome.toUpperCase()}${expected}: ${detail}`
  return [name, campaign, `${seed ?? '-'}`, `${runs}`, `${Math.round(cpuSeconds)} s`, verdict]
}

function line(width: number, [name, campaign, seed, runs, cpu, verdict]: Cells): string {
  return [name.padEnd(width), campaign.padEnd(25), seed.padStart(10), runs.padStart(4), cpu.padStart(5), verdict].join(
    '  ',
  )
}
