import { randomInt } from 'node:crypto'
import { availableParallelism } from 'node:os'
import { sideBySide } from '../../side-by-side.ts'
import { endJobsAtSignals, Searcher, type Search, type SearchResult } from './campaign-search.ts'
import { selectSearches, selectShare, warningForCheck } from './campaign-selection.ts'
import { judgeShares, shareSeconds } from './campaign-share.ts'
import { runCommand, UsageError } from './command.ts'

/** The largest seed that `synod simulate` accepts. A find with a larger one could not be repeated there. */
const seedMax = 2 ** 31 - 1

const defaults = {
  campaign: '',
  check: '',
  share: false,
  seed: randomInt(1, 2e9),
  seconds: 120,
  jobs: availableParallelism(),
}

const usage = `Plants each mutant that names a campaign, and runs that campaign of "synod simulate" until it finds the bug.

  npm run mutants:campaigns [-- OPTIONS] [MODULE | NAME | FILE...]

  MODULE, NAME     select mutants, as for "npm run mutants"
  FILE             a patch (.patch or .diff), or a file of mutants (.txt) outside verify/mutants
  --campaign NAME  a protocol, server, replicate, joining, libsql or pages: select its mutants, and use it for bugs that name none
  --check NAME     the same for one check. Violations of other checks are then ignored.
  --share          instead, plant each engine's mutants that affect safety or progress, with at most ${shareSeconds} s for each,
                   and report the share that its campaign finds
  --seed N         the first seed (default: a random one)
  --seconds N      the CPU time for each mutant (default: ${defaults.seconds})
  --jobs N         the number of parallel processes (default: ${defaults.jobs})

Exit codes: 0 all were found, or enough with --share; 1 they were not, or a seed fails without a mutant; 2 invalid
command line.
`

await runCommand(usage, defaults, async ({ seed, seconds: secondsMax, jobs, share, ...wanted }, words) => {
  if (seed > seedMax) throw new UsageError(`--seed must be at most ${seedMax}, as for "synod simulate"`)

  const searches = share ? selectShare(words, wanted) : selectSearches(words, wanted)
  const warning = warningForCheck(wanted.check)
  if (warning !== undefined) console.warn(warning)

  endJobsAtSignals()
  const seconds = share ? Math.min(secondsMax, shareSeconds) : secondsMax
  const searcher = new Searcher(seed, seconds)
  const width = Math.max('mutant'.length, ...searches.map(({ name }) => name.length))
  console.log(`From seed ${seed}, with ${seconds} s of CPU time for each mutant.\n`)
  console.log(line(width, ['mutant', 'campaign', 'seed', 'runs', 'CPU', 'found by']))

  const found: Search[] = []
  const report = (search: Search, result: SearchResult): void => {
    if (result.outcome === 'found') found.push(search)
    console.log(line(width, cellsOf(search, result)))
  }
  await sideBySide(searches, jobs, (search) => searcher.search(search), report)

  console.log(`\n${found.length} of ${searches.length} found`)
  const { lines, isEnough } = share
    ? judgeShares(searches, found)
    : { lines: [], isEnough: found.length === searches.length }
  for (const shareLine of lines) console.log(shareLine)
  for (const failure of searcher.failingSeeds) console.log(`Fails without a mutant: npx synod simulate ${failure}`)
  return isEnough && searcher.failingSeeds.length === 0 ? 0 : 1
})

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
