import type { Mutant } from './mutant.ts'
import { selectionOf, TestPool, type TestResult, type Verdict } from './test-pool.ts'
import { sideBySide } from '../../side-by-side.ts'

export interface TrialLimits {
  /** The number of processes at a time. */
  readonly jobs: number
  /** The limit for one test file. */
  readonly cpuSeconds: number
}

type OnTrial = (mutant: Mutant, verdict: Verdict, milliseconds: number) => void

/** Mutants are not type-checked. After a rename, a test would catch the broken reference instead of the bug. */
const missingName = /\S is not (?:defined|a function|a constructor)\b/

/** The control run loads the source once for this many test files. */
const filesPerControl = 25

/**
 * Runs each mutant's test, and reports to `onTrial` in order. A control run then repeats the failed tests without a
 * mutant. Returns the final verdicts, in which a catch counts only if its test passed in the control run.
 */
export async function tryAll(
  mutants: readonly Mutant[],
  limits: TrialLimits,
  onTrial?: OnTrial,
): Promise<Map<Mutant, Verdict>> {
  const verdicts = await runTrials(mutants, limits, onTrial)
  const catchers = [...verdicts.values()].flatMap((verdict) => (verdict.outcome === 'caught' ? [verdict.by] : []))
  const failures = await runControl(catchers, limits)
  for (const [mutant, verdict] of verdicts) {
    if (verdict.outcome !== 'caught' || !failures.has(verdict.by.id)) continue
    const why = `"${verdict.by.title}" also fails without the mutant: ${failures.get(verdict.by.id)}`
    verdicts.set(mutant, { outcome: 'error', why })
  }
  return verdicts
}

async function runTrials(
  mutants: readonly Mutant[],
  { jobs, cpuSeconds }: TrialLimits,
  onTrial?: OnTrial,
): Promise<Map<Mutant, Verdict>> {
  using pool = new TestPool({ bail: true, thorough: true })
  const verdicts = new Map<Mutant, Verdict>()
  const tryOne = async (mutant: Mutant): Promise<[Verdict, number]> => {
    const began = performance.now()
    const { verdict } = await pool.run({ mutant, files: [{ file: mutant.test, title: mutant.case }], cpuSeconds })
    return [checkNames(verdict), performance.now() - began]
  }
  await sideBySide(mutants, jobs, tryOne, (mutant, [verdict, milliseconds]) => {
    verdicts.set(mutant, verdict)
    onTrial?.(mutant, verdict, milliseconds)
  })
  return verdicts
}

function checkNames(verdict: Verdict): Verdict {
  if (verdict.outcome !== 'caught' || !missingName.test(verdict.by.error ?? '')) return verdict
  return { outcome: 'error', why: `the mutant uses a name that the source no longer has: ${verdict.by.error}` }
}

/** Returns the errors of the tests that did not pass, by test ID. */
async function runControl(
  tests: readonly TestResult[],
  { jobs, cpuSeconds }: TrialLimits,
): Promise<Map<string, string>> {
  using pool = new TestPool({ bail: false, thorough: true })
  const failures = new Map<string, string>()
  const batches = Map.groupBy(selectionOf(tests), (_, i) => Math.floor(i / filesPerControl))
  await sideBySide(
    [...batches.values()],
    jobs,
    (files) => pool.run({ files, cpuSeconds: cpuSeconds * files.length }),
    (files, { tests: results, verdict }) => {
      const notRun = `it did not finish${'why' in verdict ? ` (${verdict.why})` : ''}`
      for (const id of files.flatMap(({ ids = [] }) => ids)) {
        const { error } = results.find((result) => result.id === id) ?? { error: notRun }
        if (error !== undefined) failures.set(id, error)
      }
    },
  )
  return failures
}
