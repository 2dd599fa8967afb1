import { grouped } from 'synod/internal/simulator'
import { table } from '../../../terminal/output.ts'
import { goalText } from '../../goal-text.ts'
import { checkText } from './check-text.ts'
import type { Coverage } from './coverage.ts'
import { faultMeaning } from './fault-text.ts'

// The tables in the `--verbose` report of `synod simulate`: faults, checks, and coverage goals. A coverage goal is
// something that should happen in some run, such as an election.

/** `fired` is how often a fault took effect, and `silentRuns` counts the runs in which it was planned but did not. */
export function faultsTable(coverage: Coverage): string {
  if (coverage.faults.size === 0) return '\nNo faults or admin operations were planned.\n'

  const rows = sortedByName(coverage.faults).map(([name, { runs, fired, silentRuns }]) => [
    name,
    grouped(runs),
    grouped(fired),
    silentRuns === 0 ? '' : grouped(silentRuns),
    faultMeaning(name) ?? '',
  ])
  const head = ['Fault or admin operation', 'Runs', 'Took effect', 'Runs without effect', 'Meaning']

  const never = withoutEffect(coverage)
  const remark = never.length === 0 ? '' : `Planned, but never took effect: ${never.join(', ')}\n`
  return `\n${table([head, ...rows])}\n${remark}`
}

export function checksTable({ checks }: Coverage): string {
  const counts = Object.entries(checks.json().checksInForce)
  const heading = `Checks (${checks.tested.length} of ${counts.length} were in force, so that they could have failed)`
  return runsTable(heading, counts, checkText)
}

export function goalsTable({ runsByGoal, goalsReached }: Coverage): string {
  const heading = `Coverage goals (${goalsReached} of ${runsByGoal.size} reached): situations that some run should reach`
  return runsTable(heading, [...runsByGoal], goalText)
}

/** A table that shows, for each check or goal, the number of runs that exercised it. */
function runsTable(
  heading: string,
  counts: readonly (readonly [name: string, runs: number])[],
  describe: (name: string) => string,
): string {
  if (counts.length === 0) return ''

  const rows = counts.map(([name, runs]) => [runs === 0 ? 'never' : grouped(runs), describe(name)])
  return `\n${table([['Runs', heading], ...rows])}\n`
}

/** The faults and admin operations that were planned, but took effect in no run. */
export function withoutEffect({ faults }: Coverage): string[] {
  return sortedByName(faults).flatMap(([name, { fired, silentRuns }]) => (fired === 0 && silentRuns > 0 ? [name] : []))
}

export function sortedByName<Item>(items: ReadonlyMap<string, Item>): [string, Item][] {
  return [...items].toSorted(([a], [b]) => (a < b ? -1 : 1))
}
