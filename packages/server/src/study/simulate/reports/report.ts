import { counted, hasOnlyContests } from 'synod/internal/simulator'
import { printableLines, printJson, printLine } from '../../../terminal/output.ts'
import { quoted } from '../../../base/shell.ts'
import type { Finding } from '../campaign.ts'
import type { Coverage } from './coverage.ts'
import { replayCommand, savedFailureJson, savedFailureText } from './finding-text.ts'
import type { SavedFailure } from '../finding.ts'
import { checksText, faultsText, nextStepsText, runsText } from './overview.ts'
import { isFile } from '../protocol-file.ts'
import type { Protocol } from '../protocols.ts'
import { isFirstLook } from '../seed-range.ts'
import type { SimulateOptions } from '../settings.ts'
import { summaryJson } from './summary-json.ts'
import { overlapWarning, summaryText, type CampaignInfo } from './summary.ts'
import type { Result } from '../tasks.ts'
import { headingText } from '../run-heading.ts'
import { endingText, eventsText, fullTimelineText, violationText } from '../timeline.ts'

/** The result of a campaign of `synod simulate`, which runs a range of seeds. */
export interface CampaignResult {
  /** The totals over all runs, such as the number of seeds, and the faults and checks that they have exercised. */
  readonly coverage: Coverage
  /** The other facts about the campaign that the summary shows. */
  readonly info: CampaignInfo
  /**
   * The lowest seed that failed, with the run's `result`. If the seed has crashed its thread, there is no result,
   * and `death` gives the reason. Undefined if all seeds have passed.
   */
  readonly finding: Finding | undefined
  /** That seed's run, reduced to its essential faults. Undefined if no seed failed, or if it crashed its thread. */
  readonly saved: SavedFailure | undefined
}

/** Whether the command runs a single seed and prints text. It then shows that run's timeline. */
export function showsTimeline({ seed, seeds, hours, json }: SimulateOptions): boolean {
  return seed !== undefined && seeds === undefined && hours === undefined && json !== true
}

/** Prints the result of a campaign, as text or as JSON. */
export function report(protocol: Protocol, options: SimulateOptions, result: CampaignResult): void {
  const { coverage, info, finding, saved } = result
  const replayHint = finding === undefined ? undefined : replayCommand(saved, finding.seed, protocol, options.scenario)
  if (options.json === true) {
    printJson({ ...summaryJson(coverage, info), violation: findingJson(finding, saved, replayHint) })
    return
  }

  const { lastRun } = coverage
  if (showsTimeline(options) && lastRun !== undefined)
    process.stdout.write(printableLines(runDetailText(lastRun, protocol, options.quiet === true)))

  if (finding === undefined) return reportSuccess(protocol, options, result)

  if (options.verbose === true) printLine(summaryText(coverage, info))
  printLine(`seed ${finding.seed}: ${findingText(finding)}`)
  if (saved !== undefined) reportSaved(protocol, saved)
  printLine(`\nReplay it:\n  ${replayHint}`)
}

function reportSuccess({ argument }: Protocol, options: SimulateOptions, { coverage, info }: CampaignResult): void {
  // Ctrl-C came before the first result, so there is no verdict.
  if (coverage.seeds === 0) return printLine(runsText(coverage, info))

  if (options.verbose === true) printLine(summaryText(coverage, info))
  else printLine(`${runsText(coverage, info)}\n\n${faultsText(coverage)}\n\n${checksText(coverage, argument)}\n`)

  // `argument` is what the user has typed to select the protocol: a built-in name, or the path of a file.
  const isBuiltIn = !isFile(argument)
  // Warn if the faults rarely hit while the protocol was at work, because such runs test little.
  const warning = overlapWarning(coverage, isBuiltIn)
  if (warning !== undefined) printLine(`${warning}\n`)

  // Scripts read the verdict from the last line, so normally nothing may follow it. The exception is a "first look": a
  // command without any of the flags that a script would pass. There, a newcomer gets advice on what to try next.
  printLine(`No violation in ${counted(coverage.seeds, 'run')}.`)
  if (isFirstLook(options)) printLine(nextStepsText(coverage, argument))
}

function reportSaved(protocol: Protocol, saved: SavedFailure): void {
  process.stdout.write(printableLines(`\n${savedFailureText(saved, protocol)}`))

  // `place` says where the replay file was written, if anywhere.
  const { place } = saved
  if (place.file === undefined || hasOnlyContests(saved.plan)) return

  // If a run of a user's protocol was too long to record, the playground needs the protocol's code to show it.
  const protocolFlag = place.needsModule ? ` --protocol ${quoted(protocol.argument)}` : ''
  printLine(`\nView it in a browser:\n  npx synod play ${quoted(place.file)}${protocolFlag}`)
}

/**
 * The timeline of a single run. If the run has failed, the ending is left out, because `report` prints the violation.
 */
function runDetailText(result: Result, protocol: Protocol, quiet: boolean): string {
  const { plan } = result
  const events = quiet ? eventsText(plan, protocol) : fullTimelineText(result, protocol)
  const ending = result.violation === undefined ? `${endingText(result)}\n` : ''
  return `${headingText(plan)}${events}${ending}\n`
}

function findingText({ result, death }: Finding): string {
  if (result?.violation !== undefined) return violationText(result.violation, result.thrownAt)
  return `the worker thread died\n  ${death}`
}

function findingJson(
  finding: Finding | undefined,
  saved: SavedFailure | undefined,
  replayHint: string | undefined,
): object | null {
  if (finding === undefined) return null

  const { seed, result, death } = finding
  return {
    seed,
    ...(death === undefined ? result?.violation : { death }),
    thrownAt: result?.thrownAt,
    ...(saved === undefined ? {} : savedFailureJson(saved)),
    replay: replayHint,
  }
}
