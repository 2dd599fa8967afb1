import { counted, grouped } from 'synod/internal/simulator'
import { Interruption } from '../../packages/server/src/terminal/interruption.ts'
import { printJson, printLine } from '../../packages/server/src/terminal/output.ts'
import { ProgressLine } from '../../packages/server/src/terminal/progress-line.ts'
import { exitCodes, UsageError } from '../../packages/server/src/base/exit.ts'
import { campaign } from '../../packages/server/src/study/simulate/campaign.ts'
import type { SeedRange, Finding, Tally } from '../../packages/server/src/study/simulate/campaign.ts'
import { CheckCounts } from '../../packages/server/src/study/simulate/reports/check-counts.ts'
import { nothingCheckedText } from '../../packages/server/src/study/simulate/reports/overview.ts'
import { hasNodeSqlite } from '../../packages/synod/src/sqlite/node-sqlite.ts'
import { ScratchDirectory } from './scratch-directory.ts'
import type { SimulateOptions } from '../../packages/server/src/study/simulate/settings.ts'
import type { System, SystemRun, SystemTask } from './systems.ts'
import { TaskThread } from '../../packages/server/src/simulation/task-thread.ts'

const hourMs = 3_600_000

/** The sums over a _campaign_, which runs many seeds on several threads. `add` is called for each finished run. */
class Totals implements Tally<SystemRun> {
  seeds = 0
  hours = 0
  faults = 0
  /** For each kind of check, how often it was made in all runs together. */
  readonly checks = new Map<string, number>()
  /** For each guarantee, the number of runs that put it to the test, so that a bug could have violated it. */
  readonly inForce = new CheckCounts()
  /** The last run's timeline. There is one only if a single seed was asked for. */
  timeline: string | undefined

  add(_seed: number, run: SystemRun): void {
    this.seeds++
    this.hours += run.duration / hourMs
    this.faults += run.faults
    this.timeline = run.timeline
    this.inForce.add(run.inForce)
    for (const [what, count] of run.checks) this.checks.set(what, (this.checks.get(what) ?? 0) + count)
  }

  get text(): string {
    return `${counted(this.seeds, 'run')}, ${grouped(this.hours, 2)} simulated hours, ${counted(this.faults, 'fault')}`
  }
}

interface ThreadOptions {
  /** How many worker threads to start. */
  readonly jobs: number
  /** The module that each of them runs. */
  readonly program: URL
  /** A thread counts as hung after this many milliseconds without a sign of life. */
  readonly hangsAfter: number
}

/**
 * Runs a system's real code in a simulated world, once for each seed in the range.
 * Prints the totals and the first failure, and returns the exit code. Throws `UsageError`.
 */
export async function simulateSystem(
  system: System,
  options: SimulateOptions,
  seedRange: SeedRange,
  { jobs, program, hangsAfter }: ThreadOptions,
): Promise<number> {
  if (system === 'libsql' || system === 'pages') requireSqlite(system)
  if (system === 'pages' && process.platform === 'win32')
    throw new UsageError('pages cannot be simulated on Windows, because it deletes files that are open')

  const showsTimeline = seedRange.seeds === 1 && options.json !== true && options.quiet !== true
  const totals = new Totals()
  const interruption = new Interruption()
  // This reports the totals on standard error, until its `end` is called.
  const progress = new ProgressLine(() => totals.text)
  const scratch = system === 'pages' ? new ScratchDirectory() : undefined

  const threads = Array.from(
    { length: jobs },
    () => new TaskThread<SystemTask, SystemRun>(program, { system }, hangsAfter),
  )
  const stopThreads = async (): Promise<unknown> => Promise.all(threads.map(async (thread) => thread.stop()))
  // Ctrl-C stops the threads, which ends the campaign.
  interruption.endBy(() => void stopThreads())
  const runners = threads.map((thread) => ({
    run: async (seed: number, withTimeline: boolean) => thread.ask({ seed, withTimeline, scratch: scratch?.path }),
  }))

  // `campaign` hands each seed to an idle runner, until all have run or one fails. It returns the lowest failing seed.
  let finding: Finding<SystemRun> | undefined
  try {
    finding = await campaign(runners, seedRange, totals, showsTimeline)
  } finally {
    progress.end()
    await stopThreads()
    scratch?.remove()
    interruption.release()
  }

  report(system, options, seedRange, { totals, finding, interrupted: interruption.happened })
  if (finding !== undefined) return exitCodes.failed
  return interruption.happened ? exitCodes.interrupted : exitCodes.ok
}

function requireSqlite(system: System): void {
  if (!hasNodeSqlite())
    throw new UsageError(
      `${system} needs Node.js 24.12 or later with node:sqlite, but this is Node.js ${process.version}`,
    )
}

interface SystemResult {
  readonly totals: Totals
  /** The lowest seed that has failed, if any. */
  readonly finding: Finding<SystemRun> | undefined
  readonly interrupted: boolean
}

function report(
  system: System,
  options: SimulateOptions,
  { first }: SeedRange,
  { totals, finding, interrupted }: SystemResult,
): void {
  const { seeds, hours, faults, timeline } = totals
  const checks = [...totals.checks].toSorted(([a], [b]) => (a < b ? -1 : 1))
  // A finding has either the `result` of a run with a violation, or, in `death`, the reason why its thread crashed.
  const violation = finding && {
    seed: finding.seed,
    report: finding.result?.violation ?? `Seed ${finding.seed} crashed its thread: ${finding.death}`,
  }

  if (options.json === true) {
    const sums = { seeds, hours, faults, checks: Object.fromEntries(checks), ...totals.inForce.json() }
    printJson({ protocol: system, interrupted, first, ...sums, violation: violation ?? null })
    return
  }

  if (interrupted) printLine('Interrupted.')
  if (seeds === 0 && violation === undefined) return printLine(nothingCheckedText(system))

  if (timeline !== undefined) printLine(`${timeline}\n`)
  printLine(`${system}: ${totals.text}`)
  for (const [what, count] of checks) printLine(`${grouped(count).padStart(12)}  ${what}`)
  for (const line of totals.inForce.lines()) printLine(line)

  const verdict = violation?.report ?? `No violation in ${counted(seeds, 'run')}.`
  printLine(`\n${verdict}`)
}
