import { writeFileSync } from 'node:fs'
import { checkTitle, counted } from 'synod/internal/simulator'
import { checkWritable } from '../../terminal/check-writable.ts'
import type { Interruption } from '../../terminal/interruption.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { checkNewOutputFile } from './files/artefact-file.ts'
import { campaign, type SeedRange } from './campaign.ts'
import { Coverage } from './reports/coverage.ts'
import { plotSvg } from './reports/figures-plot.ts'
import { saveFailure } from './finding.ts'
import type { Protocol } from './protocols.ts'
import { report, showsTimeline, type CampaignResult } from './reports/report.ts'
import { readScenario } from './files/scenario.ts'
import { seedRangeOf } from './seed-range.ts'
import type { SimulateOptions } from './settings.ts'
import { progressText } from './reports/summary.ts'
import type { Thread } from './thread.ts'
import { threadCountOf, withThreads, type SimulateEnvironment } from './worker-threads.ts'

// `synod simulate` for a range of seeds (a campaign) of one protocol. If a run fails, it is shrunk to its essential
// events, and saved in the replay file that `--artefact` names. `Coverage` adds up the runs for the report.

/**
 * Lists the given flags that ask for a campaign. With any of them, `--artefact` names the file in which to save a
 * failed run. With none, it names a file to replay.
 */
export function campaignFlags({ seeds, seed, hours, scenario }: SimulateOptions): string[] {
  const flags = { '--seeds': seeds, '--seed': seed, '--hours': hours, '--scenario': scenario }
  return Object.entries(flags).flatMap(([flag, value]) => (value === undefined ? [] : [flag]))
}

/** Runs the seeds that the options ask for, prints the report, and returns the exit code. Throws `UsageError`. */
export async function runCampaign(
  target: string,
  options: SimulateOptions,
  environment: SimulateEnvironment,
): Promise<number> {
  const protocol = await environment.findProtocol(target)
  const scenario = options.scenario === undefined ? {} : readScenario(options.scenario, protocol)

  // Find out about an unusable output file before the campaign, rather than after it.
  if (options.artefact !== undefined) checkNewOutputFile(options.artefact, campaignFlags(options))
  if (options.svg !== undefined) checkWritable(options.svg)

  const seedRange = seedRangeOf(protocol.argument, options)
  const threadCount = threadCountOf(options, seedRange)
  return withThreads(environment, protocol, scenario, threadCount, async (threads, interruption) => {
    const result = await runSeedsAndSaveFailure(protocol, options, seedRange, threads, interruption)
    report(protocol, options, result)
    if (options.svg !== undefined) writePlot(options.svg, protocol, result)

    // The `finding` is the seed that has failed, if any.
    if (result.finding !== undefined) return exitCodes.failed
    return result.info.interrupted ? exitCodes.interrupted : exitCodes.ok
  })
}

/** Plots the protocol's own measurements (`figures`) for `--svg`. Throws `UsageError` if it has none. */
function writePlot(file: string, { name }: Protocol, { coverage: { figures, seeds } }: CampaignResult): void {
  if (figures.isEmpty) throw new UsageError(`${name} has no measurements for --svg to plot`)
  writeFileSync(file, plotSvg(figures, `${name}: ${counted(seeds, 'run')}`))
}

/** Runs the campaign while it shows the progress. If a seed fails, its run is shrunk and saved. */
async function runSeedsAndSaveFailure(
  protocol: Protocol,
  options: SimulateOptions,
  seedRange: SeedRange,
  threads: readonly Thread[],
  interruption: Interruption,
): Promise<CampaignResult> {
  const coverage = new Coverage(() => performance.now())
  const progress = new ProgressLine(() => progressText(coverage))
  progress.say(campaignHeading(protocol, seedRange, threads.length))
  // Ctrl-C stops the threads, which ends the campaign.
  interruption.endBy(() => void Promise.all(threads.map((thread) => thread.stop())))

  try {
    const failedSeed = await campaign(threads, seedRange, coverage, showsTimeline(options))
    // Read these now, so that they describe the campaign, and not the shrinking that follows.
    const { seconds } = coverage
    const { happened: interrupted } = interruption
    const info = { protocol: protocol.name, first: seedRange.first, threads: threads.length, seconds, interrupted }

    // There is nothing to shrink if all seeds have passed, or if the failed one crashed its thread and left no result.
    if (failedSeed?.result === undefined) return { coverage, info, finding: failedSeed, saved: undefined }

    progress.say(`seed ${failedSeed.seed} fails: ${checkTitle(failedSeed.result.violation?.invariant ?? '')}`)
    const file = options.artefact ?? `./synod-${protocol.name}-${failedSeed.seed}.json`
    const saved = await saveFailure(failedSeed, file, protocol, threads, progress, interruption)
    return { coverage, info, finding: failedSeed, saved }
  } finally {
    progress.end()
  }
}

function campaignHeading({ name }: Protocol, { first, seeds, hours }: SeedRange, threads: number): string {
  const last = seeds === undefined ? ' and up' : ` to ${first + seeds - 1}`
  const which = seeds === 1 ? `seed ${first}` : `seeds ${first}${last}`
  const until = hours === undefined ? '' : `, until ${hours} hours are simulated`
  return `${name}: ${which}${until}, on ${counted(threads, 'thread')}`
}
