import { counted, grouped } from 'synod/internal/simulator'
import type { Coverage } from './coverage.ts'
import { median, rough } from './numbers.ts'
import { checksTable, faultsTable, goalsTable } from './summary-tables.ts'

// The `--verbose` report on a campaign of `synod simulate`, which runs a range of seeds, and the campaign's progress
// line. Both print the totals in `Coverage`. overview.ts has the shorter default report.
//
// `overlap` counts the runs in which a fault hit while the protocol was at work, out of those in which that was
// measured. `recoveryTimes` say how long the nodes took to make progress after the faults had ended.

/** The facts about a campaign that `Coverage` does not hold. */
export interface CampaignInfo {
  readonly protocol: string
  /** The first seed. */
  readonly first: number
  readonly threads: number
  readonly seconds: number
  readonly interrupted: boolean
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
  if (coverage.shortRuns > 0) lines.push(shortRunsText(coverage))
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

export function shortRunsText({ shortRuns }: Coverage): string {
  return `The seeds also had ${counted(shortRuns, 'short run')}, in which all nodes got inputs at nearly the same time.`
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

/** The progress line names a run that has taken longer than this. */
const slowRunSeconds = 10

/** The progress of a campaign, in a line. */
export function progressText(coverage: Coverage): string {
  const { seeds, seconds, hours, faultsFired, goalsReached, runsByGoal } = coverage
  const [longestRun] = coverage.inProgress
  const parts = [
    `${counted(seeds, 'seed')}, ${rough(seeds / seconds)}/s`,
    `${grouped(hours, 2)} simulated hours, ${rough(hours / seconds)}/s`,
    `${counted(faultsFired, 'fault')} injected`,
    `${goalsReached} of ${runsByGoal.size} situations reached`,
  ]

  // Name a run that is taking unusually long, so that the user can tell which seed holds up the campaign.
  if (longestRun !== undefined && longestRun.seconds > slowRunSeconds)
    parts.push(`seed ${longestRun.seed} for ${Math.round(longestRun.seconds)} s`)
  return parts.join(' · ')
}
