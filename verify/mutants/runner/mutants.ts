import { availableParallelism } from 'node:os'
import { runCommand } from './command.ts'
import { changedFiles, ofChangedFiles, ofNames } from './mutant-selection.ts'
import { headOf, rowOf } from './mutant-table.ts'
import { tryAll } from './mutant-trials.ts'
import { readMutants, whyStale } from './mutant.ts'

const vitestConfig = 'verify/mutants/runner/vitest.config.ts'

/** Stops a mutant that loops. */
const cpuSeconds = 120

/** Some tests mostly wait, so there is one more job than there are cores. */
const defaults = { changed: '', jobs: availableParallelism() + 1 }

const usage = `Reintroduces each bug in verify/mutants, and runs the test that must catch it.

  npm run mutants [-- OPTIONS] [MODULE | NAME...]

  MODULE          run the mutants in this file of verify/mutants, such as raft or store
  NAME            run the mutants whose names contain this text
  --changed REF   run the mutants whose source file, test or entry differs from this commit
  --jobs N        the number of parallel processes (default: ${defaults.jobs})

A mutant is caught if a test fails with it, and passes in a control run without it. A timeout is not a catch.

Exit codes: 0 all were caught, 1 some were not, 2 invalid command line.
`

await runCommand(usage, defaults, async ({ changed, jobs }, names) => {
  const named = ofNames(readMutants(), names)
  const mutants = changed === '' ? named : ofChangedFiles(named, changedFiles(changed))
  if (mutants.length === 0) {
    console.log(`No file with a mutant differs from ${changed}.`)
    return 0
  }

  const width = Math.max(0, ...mutants.map(({ name }) => name.length))
  console.log(headOf(width))
  const current = mutants.filter((mutant) => whyStale(mutant) === undefined)
  const verdicts = await tryAll(current, { jobs, cpuSeconds }, ({ mutant, verdict, milliseconds }) =>
    console.log(rowOf(mutant, { ...verdict, milliseconds }, width)),
  )

  let failed = 0
  for (const mutant of mutants) {
    const verdict = verdicts.get(mutant) ?? ({ outcome: 'stale', why: whyStale(mutant) } as const)
    if (verdict.outcome === 'caught') continue
    failed++
    console.log(`\n${verdict.outcome.toUpperCase()} ${mutant.name}: ${mutant.description}\n  ${verdict.why}`)
    console.log(`  repeat: SYNOD_MUTANT=${mutant.name} npx vitest run --config ${vitestConfig} ${mutant.test}`)
  }

  // .ci/run adds up the first of these two lines.
  console.log(`\n${mutants.length - failed} passed, ${failed} failed, 0 skipped`)
  console.log(`${mutants.length} mutants, ${mutants.length - failed} caught`)
  return failed === 0 ? 0 : 1
})
