import { counted, grouped } from 'synod/internal/simulator'
import { table } from '../../../terminal/output.ts'
import { invocation, quoted } from '../../../base/shell.ts'
import { checkText } from './check-text.ts'
import type { Coverage } from './coverage.ts'
import { faultKinds, faultParts } from './fault-text.ts'
import { introductions } from './introductions.ts'
import { usualSeeds } from '../seed-range.ts'
import { inProgressText, seedsText, shortRunsText, type CampaignInfo } from './summary.ts'

// The default report on a campaign of `synod simulate`. It must fit on one screen, and need no knowledge of the
// simulator. summary.ts has the report for `--verbose`.
//
// A campaign is a series of runs, one for each seed, and `Coverage` holds their totals. `counted(2, 'run')` gives
// "2 runs", and `grouped(1200, 1)` gives "1,200.0".

const namedChecksMax = 4
/** Every run has this check of the simulator's own machinery, which says little about a protocol. */
const haltCheck = 'no halt without a cause'

/** Says what has run. */
export function runsText(coverage: Coverage, { protocol, first, seconds, interrupted }: CampaignInfo): string {
  const { seeds, hours, clusterSizes, operations } = coverage
  const interruption = interrupted ? `Interrupted. ${inProgressText(coverage)}\n` : ''
  if (seeds === 0) return `${interruption}${nothingCheckedText(protocol)}`

  const smallest = Math.min(...clusterSizes)
  const largest = Math.max(...clusterSizes)
  const nodes = smallest === largest ? counted(smallest, 'node') : `${smallest} to ${largest} nodes`
  const runs = `${counted(seeds, 'run')} of ${protocol} (${seedsText(first, coverage.lastSeed)})`
  const requests = operations.ok + operations.rejected + operations.unknown + operations.unsent
  const clients = requests === 0 ? '' : ` Clients sent ${counted(requests, 'request')}.`
  const shortRuns = coverage.shortRuns === 0 ? '' : `\n${shortRunsText(coverage)}`

  return (
    `${interruption}Simulated ${runs} on ${nodes}.\n` +
    `${simulatedText(hours)} of simulated time took ${grouped(seconds, 1)} s.${clients}${shortRuns}`
  )
}

/** The last line of a campaign that was stopped before its first result, in place of a verdict. */
export function nothingCheckedText(subject: string): string {
  return `No run of ${subject} has finished, so nothing was checked.`
}

function simulatedText(hours: number): string {
  if (hours >= 1) return `${grouped(hours, 1)} hours`
  if (hours >= 1 / 60) return `${grouped(hours * 60, 1)} minutes`
  return `${grouped(hours * 3600, 1)} seconds`
}

/** Lists the kinds of faults that took effect. Those that were only planned do not count. */
export function faultsText({ faults, byzantineRuns }: Coverage): string {
  const hasHappened = (name: string): boolean => (faults.get(name)?.fired ?? 0) > 0
  // Each part of the system, such as the network or the disks, gets one row.
  const rows = faultParts.flatMap((part) => {
    const kinds = faultKinds(part, hasHappened)
    return kinds.length === 0 ? [] : [[`  ${part}`, kinds.join(', ')]]
  })
  if (byzantineRuns > 0)
    rows.push(['  Byzantine', `nodes that may lie or withhold messages, in ${counted(byzantineRuns, 'run')}`])

  return rows.length === 0 ? 'No faults happened.' : `Faults that happened:\n${table(rows)}`
}

/**
 * Names the main checks that have passed, and says how much the runs have left untested. A check counts as tested only
 * if it could have failed in some run. `argument` is the protocol's name or file on the command line.
 */
export function checksText(coverage: Coverage, argument: string): string {
  const { tested, untested } = coverage.checks

  // A built-in protocol has an introduction, which lists its main checks, and may explain the check `progress` in its
  // own words. For a user's protocol, the first checks that were tested serve as the examples.
  const { mainChecks, progress: progressMeaning } = introductions.get(argument) ?? {}
  const candidates = mainChecks ?? tested.filter((name) => name !== haltCheck)
  const named = candidates.filter((name) => tested.includes(name)).slice(0, namedChecksMax)
  const describe = (name: string): string =>
    name === 'progress' && progressMeaning !== undefined ? `${name}: ${progressMeaning}` : checkText(name)

  // The coverage goals are called situations here, which needs no explanation.
  const unreached = coverage.runsByGoal.size - coverage.goalsReached
  const gaps: string[] = []
  if (untested.length > 0) gaps.push(counted(untested.length, 'other check'))
  if (unreached > 0) gaps.push(`${unreached} of ${counted(coverage.runsByGoal.size, 'situation')} of interest`)

  const lines = [`${counted(tested.length, 'check')} passed${named.length === 0 ? '.' : ', including:'}`]
  for (const name of named) lines.push(`  ${describe(name)}`)
  if (gaps.length > 0) lines.push(`These runs did not exercise ${gaps.join(' and ')}. --verbose lists them.`)
  if (!coverage.figures.isEmpty) lines.push('--verbose also prints the measurements, and --svg FILE plots them.')
  return lines.join('\n')
}

/** Suggests commands to a user who has run `synod simulate` without choosing the number of seeds. */
export function nextStepsText({ seeds }: Coverage, argument: string): string {
  const simulate = `  ${invocation()} simulate ${quoted(argument)}`
  const moreSeeds = seeds < usualSeeds ? usualSeeds : 10 * usualSeeds
  const { lesson, firstSeed = 1 } = introductions.get(argument) ?? {}

  const steps = [
    [`${simulate} --seed ${firstSeed}`, '# one run, event by event'],
    [`${simulate} --seeds ${moreSeeds}`, '# more runs, to find rarer bugs'],
    // A user's protocol has no lesson, so the model checker is suggested instead.
    lesson === undefined
      ? [`  ${invocation()} explore ${quoted(argument)}`, '# every order of events']
      : [`  ${invocation()} play ${lesson}`, '# a lesson in the browser'],
  ]
  return `Random runs can miss a bug. Try next:\n${table(steps)}`
}
