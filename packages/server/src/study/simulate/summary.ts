import { counted, grouped } from 'synod/internal/simulator'
import { table } from '../../terminal/output.ts'
import { goalText } from '../goal-text.ts'
import { checkText } from './check-text.ts'
import type { Coverage } from './coverage.ts'
import { faultMeaning } from './fault-text.ts'
import { median, rough } from './numbers.ts'

// The detailed reports on a campaign of `synod simulate`, which runs a range of seeds: `--verbose`, `--json`, and the
// progress line. overview.ts has the shorter default report.
//
// All of them print the campaign's totals, which `Coverage` holds. The main terms are these:
// - A coverage goal is something that should happen in some run, such as an election. The JSON calls it a situation.
// - An admin operation is a request such as adding a member. The JSON calls it an errand.
// - `fired` counts how often a fault took effect, and `silentRuns` the runs in which it was planned but had no effect.
// - The liveness check measures how long the nodes take to make progress after the faults end (`recoveryTimes`).
// - `overlap.overlapped` counts the runs in which a fault hit while the protocol was at work. `overlap.measured` counts
//   all runs for which that was measured.
// - `figures` are the protocol's own measurements, such as a failure detector's detection time.

/** The facts about a campaign that `Coverage` does not hold. */
export interface CampaignInfo {
  readonly protocol: string
  /** The first seed. */
  readonly first: number
  readonly threads: number
  readonly seconds: number
  readonly interrupted: boolean
}

/** The coverage of a campaign as JSON. Times have the unit in their names. */
export function summaryJson(
  coverage: Coverage,
  { protocol, first, threads, seconds, interrupted }: CampaignInfo,
): object {
  return {
    protocol,
    interrupted,
    seeds: { run: coverage.seeds, first, last: coverage.lastSeed ?? null },
    underWay: coverage.inProgress.map(({ seed }) => seed),
    threads,
    seconds: Math.round(seconds * 10) / 10,
    simulatedHours: toSixDecimals(coverage.hours),
    hoursPerSecond: toSixDecimals(coverage.hours / seconds),
    events: coverage.events,
    operations: coverage.operations,
    errands: coverage.adminOperations,
    faults: Object.fromEntries(sortedByName(coverage.faults)),
    withoutEffect: withoutEffect(coverage),
    ...(coverage.overlap.measured === 0 ? {} : { faultOverlap: coverage.overlap }),
    situations: Object.fromEntries(coverage.runsByGoal),
    unreached: unreached(coverage),
    ...coverage.checks.json(),
    ...(coverage.figures.isEmpty ? {} : { figures: coverage.figures.json() }),
    liveness: {
      runs: coverage.recoveryTimes.length,
      medianMs: median(coverage.recoveryTimes) ?? null,
      worstMs: coverage.recoveryTimes.length === 0 ? null : Math.max(...coverage.recoveryTimes),
    },
  }
}

function toSixDecimals(value: number): number {
  return Math.round(value * 1e6) / 1e6
}

/** The coverage of a campaign as text, for `--verbose`. */
export function summaryText(
  coverage: Coverage,
  { protocol, first, threads, seconds, interrupted }: CampaignInfo,
): string {
  const { seeds, hours, events, operations, adminOperations, lastSeed, overlap } = coverage
  const runs = `${counted(seeds, 'run')} in ${grouped(seconds, 1)} s on ${counted(threads, 'thread')}`
  const heading = `${protocol}, ${seedsText(first, lastSeed)}: ${runs} (${rough(seeds / seconds)} runs/s)`

  const lines = interrupted ? [`Interrupted. ${heading}`, inProgressText(coverage)] : [heading]
  lines.push(`${grouped(hours, 2)} simulated hours (${rough(hours / seconds)} hours/s), ${counted(events, 'event')}`)
  lines.push(`Client operations: ${outcomesText(operations)}`)

  const hasAdminOperations = Object.values(adminOperations).some((count) => count > 0)
  if (hasAdminOperations) lines.push(`Admin operations: ${outcomesText(adminOperations)}`)

  if (overlap.measured > 0) {
    const share = `${grouped(overlap.overlapped)} of ${counted(overlap.measured, 'run')}`
    lines.push(`Faults overlapped the protocol's work in ${share} with faults`)
  }
  lines.push(`Liveness: ${livenessText(coverage)}`)

  const tables = [faultsTable(coverage), checksTable(coverage), goalsTable(coverage), coverage.figures.text()]
  return `${lines.join('\n')}\n${tables.join('')}`
}

function livenessText({ recoveryTimes }: Coverage): string {
  if (recoveryTimes.length === 0) return 'not confirmed in any run'

  const typical = milliseconds(median(recoveryTimes) ?? 0)
  const worst = milliseconds(Math.max(...recoveryTimes))
  return `checked in ${counted(recoveryTimes.length, 'run')}; progress took ${typical} (median), ${worst} (worst)`
}

export function seedsText(first: number, last: number | undefined): string {
  if (last === undefined) return 'no seeds finished'
  return last === first ? `seed ${first}` : `seeds ${first} to ${last}`
}

/**
 * A run tests little if the protocol has finished its work before the first fault, or starts it after the last. Returns
 * a warning if the faults overlapped the work in fewer than a third of the runs.
 */
export function overlapWarning({ overlap }: Coverage, isBuiltIn: boolean): string | undefined {
  const { measured, overlapped } = overlap
  const isWellTested = 3 * overlapped >= measured
  if (isWellTested) return undefined

  const runs = measured === 1 ? 'this run' : `${grouped(measured - overlapped)} of ${counted(measured, 'run')}`
  const advice = isBuiltIn
    ? ''
    : '\nIf the protocol makes a single decision, set `decidesOnce: true` in describeProtocol.'
  return (
    `Warning: in ${runs}, no fault took effect between the first input and the last decision,\n` +
    `so fault handling was hardly tested.${advice}`
  )
}

export function inProgressText({ inProgress }: Coverage): string {
  const runs = inProgress.map(({ seed, seconds }) => `seed ${seed} for ${grouped(seconds, 1)} s`)
  return `Still running: ${runs.length === 0 ? 'none' : runs.join(', ')}`
}

function outcomesText({ ok, rejected, unknown, unsent }: Coverage['operations']): string {
  return `${grouped(ok)} ok, ${grouped(rejected)} rejected, ${grouped(unknown)} unknown, ${grouped(unsent)} unsent`
}

function milliseconds(value: number): string {
  return `${grouped(Math.ceil(value))} ms`
}

function faultsTable(coverage: Coverage): string {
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

function checksTable({ checks }: Coverage): string {
  const counts = Object.entries(checks.json().checksInForce)
  const heading = `Checks (${checks.tested.length} of ${counts.length} were in force, so that they could have failed)`
  return runsTable(heading, counts, checkText)
}

function goalsTable({ runsByGoal, goalsReached }: Coverage): string {
  return runsTable(`Coverage goals (${goalsReached} of ${runsByGoal.size} reached)`, [...runsByGoal], goalText)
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
function withoutEffect({ faults }: Coverage): string[] {
  return sortedByName(faults).flatMap(([name, { fired, silentRuns }]) => (fired === 0 && silentRuns > 0 ? [name] : []))
}

/** The coverage goals that no run has reached. */
function unreached({ runsByGoal }: Coverage): string[] {
  return [...runsByGoal].flatMap(([name, runs]) => (runs === 0 ? [name] : []))
}

function sortedByName<Item>(items: ReadonlyMap<string, Item>): [string, Item][] {
  return [...items].toSorted(([a], [b]) => (a < b ? -1 : 1))
}

/** The progress of a campaign, in a line. */
export function progressText(coverage: Coverage): string {
  const { seeds, seconds, hours, faultsFired, goalsReached, runsByGoal } = coverage
  const [longestRun] = coverage.inProgress
  const parts = [
    `${counted(seeds, 'seed')}, ${rough(seeds / seconds)}/s`,
    `${grouped(hours, 2)} simulated hours, ${rough(hours / seconds)}/s`,
    `${counted(faultsFired, 'fault')} injected`,
    `${goalsReached} of ${runsByGoal.size} goals`,
  ]

  // Name a run that is taking unusually long, so that the user can tell which seed holds up the campaign.
  if (longestRun !== undefined && longestRun.seconds > 10)
    parts.push(`seed ${longestRun.seed} for ${Math.round(longestRun.seconds)} s`)
  return parts.join(' · ')
}
