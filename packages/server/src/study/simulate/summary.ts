import { counted, grouped } from 'synod/internal/simulator'
import { table } from '../../terminal/output.ts'
import { goalText } from '../goal-text.ts'
import { checkText } from './check-text.ts'
import type { Coverage } from './coverage.ts'
import { faultMeaning } from './fault-text.ts'
import { median, rough } from './numbers.ts'

// The detailed reports on a campaign of `synod simulate`: `--verbose`, `--json`, and the progress line. overview.ts has
// the default report. A campaign runs a range of seeds. In `Coverage` and in the JSON output, `situations` are coverage
// goals, `errands` are admin operations, and a fault has `fired` if it took effect.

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
    seeds: { run: coverage.seeds, first, last: coverage.last ?? null },
    underWay: coverage.inProgress.map(({ seed }) => seed),
    threads,
    seconds: Math.round(seconds * 10) / 10,
    simulatedHours: rounded(coverage.hours),
    hoursPerSecond: rounded(coverage.hours / seconds),
    events: coverage.events,
    operations: coverage.operations,
    errands: coverage.errands,
    faults: Object.fromEntries(byName(coverage.faults)),
    withoutEffect: withoutEffect(coverage),
    ...(coverage.overlap.measured === 0 ? {} : { faultOverlap: coverage.overlap }),
    situations: Object.fromEntries(coverage.situations),
    unreached: unreached(coverage),
    ...coverage.checks.json(),
    ...(coverage.figures.isEmpty ? {} : { figures: coverage.figures.json() }),
    liveness: {
      runs: coverage.progress.length,
      medianMs: median(coverage.progress) ?? null,
      worstMs: coverage.progress.length === 0 ? null : Math.max(...coverage.progress),
    },
  }
}

/** Rounds to six decimals. */
function rounded(value: number): number {
  return Math.round(value * 1e6) / 1e6
}

/** The coverage of a campaign as text, for `--verbose`. */
export function summaryText(
  coverage: Coverage,
  { protocol, first, threads, seconds, interrupted }: CampaignInfo,
): string {
  const { seeds, hours, events, operations, errands, last, overlap } = coverage
  const runs = `${counted(seeds, 'run')} in ${grouped(seconds, 1)} s on ${counted(threads, 'thread')}`
  const heading = `${protocol}, ${seedsText(first, last)}: ${runs} (${rough(seeds / seconds)} runs/s)`

  const lines = interrupted ? [`Interrupted. ${heading}`, inProgressText(coverage)] : [heading]
  lines.push(`${grouped(hours, 2)} simulated hours (${rough(hours / seconds)} hours/s), ${counted(events, 'event')}`)
  lines.push(`Client operations: ${tallyText(operations)}`)

  const hasAdminOperations = Object.values(errands).some((count) => count > 0)
  if (hasAdminOperations) lines.push(`Admin operations: ${tallyText(errands)}`)

  if (overlap.measured > 0) {
    const share = `${grouped(overlap.overlapped)} of ${counted(overlap.measured, 'run')}`
    lines.push(`Faults overlapped the protocol's work in ${share} with faults`)
  }
  lines.push(`Liveness: ${livenessText(coverage)}`)

  const tables = [faultsTable(coverage), checksTable(coverage), goalsTable(coverage), coverage.figures.text()]
  return `${lines.join('\n')}\n${tables.join('')}`
}

function livenessText({ progress }: Coverage): string {
  if (progress.length === 0) return 'not confirmed in any run'

  const typical = milliseconds(median(progress) ?? 0)
  const worst = milliseconds(Math.max(...progress))
  return `checked in ${counted(progress.length, 'run')}; progress took ${typical} (median), ${worst} (worst)`
}

export function seedsText(first: number, last: number | undefined): string {
  if (last === undefined) return 'no seeds finished'
  return last === first ? `seed ${first}` : `seeds ${first} to ${last}`
}

/**
 * Returns a warning if most runs have passed only because their faults missed the protocol's work. There is none if the
 * faults overlapped that work in at least a third of the runs.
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

function tallyText({ ok, rejected, unknown, unsent }: Coverage['operations']): string {
  return `${grouped(ok)} ok, ${grouped(rejected)} rejected, ${grouped(unknown)} unknown, ${grouped(unsent)} unsent`
}

function milliseconds(value: number): string {
  return `${grouped(Math.ceil(value))} ms`
}

function faultsTable(coverage: Coverage): string {
  if (coverage.faults.size === 0) return '\nNo faults or admin operations were planned.\n'

  const rows = byName(coverage.faults).map(([name, { runs, fired, silentRuns }]) => [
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

function goalsTable({ situations, reached }: Coverage): string {
  return runsTable(`Coverage goals (${reached} of ${situations.size} reached)`, [...situations], goalText)
}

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
  return byName(faults).flatMap(([name, { fired, silentRuns }]) => (fired === 0 && silentRuns > 0 ? [name] : []))
}

/** The coverage goals that no run has reached. */
function unreached({ situations }: Coverage): string[] {
  return [...situations].flatMap(([name, runs]) => (runs === 0 ? [name] : []))
}

function byName<Item>(items: ReadonlyMap<string, Item>): [string, Item][] {
  return [...items].toSorted(([a], [b]) => (a < b ? -1 : 1))
}

/** The progress of a campaign, in a line. */
export function progressText(coverage: Coverage): string {
  const { seeds, seconds, hours, fired, reached, situations } = coverage
  const [longest] = coverage.inProgress
  const parts = [
    `${counted(seeds, 'seed')}, ${rough(seeds / seconds)}/s`,
    `${grouped(hours, 2)} simulated hours, ${rough(hours / seconds)}/s`,
    `${counted(fired, 'fault')} injected`,
    `${reached} of ${situations.size} goals`,
  ]

  if (longest !== undefined && longest.seconds > 10)
    parts.push(`seed ${longest.seed} for ${Math.round(longest.seconds)} s`)
  return parts.join(' · ')
}
