import { writeFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { extname } from 'node:path'
import { isExploration } from 'synod/internal/explorer'
import { counted, type Artefact } from 'synod/internal/simulator'
import { checkWritable } from '../../terminal/check-writable.ts'
import { Interruption } from '../../terminal/interruption.ts'
import { ProgressLine } from '../../terminal/progress-line.ts'
import { quoted } from '../../base/shell.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { readText } from '../../base/input.ts'
import { threadProgram } from '../../base/thread-programs.ts'
import { explorationIn } from '../explore/artefact.ts'
import { replayExploration } from '../explore/replay.ts'
import { artefactIn, checkNewOutputFile } from './artefact-file.ts'
import { campaign, type SeedRange } from './campaign.ts'
import { Coverage } from './coverage.ts'
import { isFile } from './protocol-file.ts'
import { plotSvg } from './figures-plot.ts'
import { saveFailure } from './finding.ts'
import { checkPlan } from './plan-shape.ts'
import { findProtocol, type Protocol } from './protocols.ts'
import { replay } from './replay.ts'
import { report, showsTimeline, type CampaignResult } from './report.ts'
import { readScenario, type Scenario } from './scenario.ts'
import { seedRangeOf } from './seed-range.ts'
import { simulateServer } from './server.ts'
import { type SimulateOptions, seedMax } from './settings.ts'
import { progressText } from './summary.ts'
import { Thread } from './thread.ts'

// `synod simulate` tests a protocol in random runs. A seed determines the plan of one run: its nodes, faults and client
// requests. A campaign runs a range of seeds, and an optional scenario file fixes parts of every plan.
//
// If a run fails, it is shrunk: events are removed from its plan for as long as it still fails. The smallest plan is
// saved in a replay file (an "artefact"), which this command can run again. The flag `--artefact` names that file for
// both purposes: it is written if the other flags ask for a campaign, and is otherwise read and replayed.

/** The command's dependencies. Tests substitute faulty protocols. */
export interface SimulateEnvironment {
  readonly findProtocol: (argument: string) => Promise<Protocol>
  /** The module that each worker thread runs. */
  readonly program: URL
  /** A run counts as hung after this many milliseconds without an event. */
  readonly hangsAfter: number
}

const production: SimulateEnvironment = {
  findProtocol,
  program: threadProgram(new URL(`./worker${extname(import.meta.filename)}`, import.meta.url)),
  hangsAfter: 60_000,
}

const defaultProtocol = 'raft'

/**
 * Runs a campaign or replays a file, and returns the exit code. `target` is the command's argument: a built-in
 * protocol, the file of a user's protocol, or `server` for the whole Synod server. All runs happen in worker threads,
 * so that one that hangs can be stopped. Throws `UsageError`.
 */
export async function simulate(
  target: string | undefined,
  rawOptions: SimulateOptions,
  environment: SimulateEnvironment = production,
): Promise<number> {
  const options = resolveSeedShare(rawOptions)
  if (target === 'server') {
    const seedRange = seedRangeOf(target, options)
    return simulateServer(options, seedRange, { ...environment, jobs: threadCountOf(options, seedRange) })
  }

  if (options.artefact !== undefined && campaignFlags(options).length === 0)
    return replayFile(options.artefact, target, options, environment)

  return runCampaign(target ?? defaultProtocol, options, environment)
}

/**
 * Lists the given flags that ask for a campaign. With any of them, `--artefact` names the file in which to save a
 * failed run. With none, it names a file to replay.
 */
function campaignFlags({ seeds, seed, hours, scenario }: SimulateOptions): string[] {
  const flags = { '--seeds': seeds, '--seed': seed, '--hours': hours, '--scenario': scenario }
  return Object.entries(flags).flatMap(([flag, value]) => (value === undefined ? [] : [flag]))
}

async function replayFile(
  file: string,
  target: string | undefined,
  options: SimulateOptions,
  environment: SimulateEnvironment,
): Promise<number> {
  const text = readText(file)
  if (isExploration(text)) return replayModelCheckerFile(file, text, target, options)

  const artefact = artefactIn(file, text)
  const recordedName = artefact.plan.protocol
  const protocol =
    target === undefined
      ? await findRecordedProtocol(file, recordedName, environment)
      : await environment.findProtocol(target)
  if (recordedName !== protocol.name)
    throw new UsageError(`${file} is a replay file for ${recordedName}, not for ${protocol.name}`)
  checkArtefactPlan(file, artefact, protocol, target)

  const noScenario = {}
  const threadCount = 1
  return withThreads(environment, protocol, noScenario, threadCount, async ([thread], interruption) =>
    // The one thread always exists, but the compiler cannot know that.
    thread === undefined ? exitCodes.failed : replay(artefact, protocol, thread, options, interruption),
  )
}

/**
 * Throws `UsageError` if the file's plan is invalid. If the user has named no protocol, the error adds a hint: the file
 * may come from a user's protocol that shares its name with a built-in one, whose plans look different.
 */
function checkArtefactPlan(file: string, { plan }: Artefact, protocol: Protocol, target: string | undefined): void {
  try {
    checkPlan(`${file}: plan`, plan, protocol)
  } catch (cause) {
    if (target !== undefined || !(cause instanceof UsageError)) throw cause
    throw new UsageError(
      `${cause.message}\nIf it comes from your own protocol that is also called ${protocol.name}, pass that protocol's file: ` +
        ownProtocolCommand(file),
      { cause },
    )
  }
}

/** The command that replays a file with a user's protocol. */
function ownProtocolCommand(artefact: string): string {
  return `npx synod simulate ./protocol.ts --artefact ${quoted(artefact)}`
}

/**
 * Finds the protocol that a replay file names. This works only for a built-in protocol, because the file does not say
 * where the source of a user's protocol is. Throws a `UsageError` that asks for that source.
 */
async function findRecordedProtocol(
  file: string,
  recordedName: string,
  environment: SimulateEnvironment,
): Promise<Protocol> {
  try {
    return await environment.findProtocol(recordedName)
  } catch (cause) {
    if (!(cause instanceof UsageError)) throw cause
    throw new UsageError(
      `${file} is a run of ${JSON.stringify(recordedName)}, which is not a built-in protocol. Pass the protocol's file: ` +
        ownProtocolCommand(file),
      { cause },
    )
  }
}

/** A model checker replay file holds a path through a model instead of a plan, so the model checker replays it. */
function replayModelCheckerFile(
  file: string,
  text: string,
  target: string | undefined,
  options: SimulateOptions,
): Promise<number> {
  if (target !== undefined && isFile(target)) return replayExploration(file, { ...options, protocol: target }, text)

  const { model } = explorationIn(file, text)
  if (target !== undefined && target !== model)
    throw new UsageError(`${file} is a model checker replay file for ${model}, not for ${target}`)
  return replayExploration(file, options, text)
}

async function runCampaign(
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
  return withThreads(
    environment,
    protocol,
    scenario,
    threadCountOf(options, seedRange),
    async (threads, interruption) => {
      const result = await runSeedsAndSaveFailure(protocol, options, seedRange, threads, interruption)
      report(protocol, options, result)
      if (options.svg !== undefined) writePlot(options.svg, protocol, result)

      // The `finding` is the seed that has failed, if any.
      if (result.finding !== undefined) return exitCodes.failed
      return result.info.interrupted ? exitCodes.interrupted : exitCodes.ok
    },
  )
}

/** Plots the protocol's own measurements (`figures`) for `--svg`. Throws `UsageError` if it has none. */
function writePlot(file: string, { name }: Protocol, { coverage: { figures, seeds } }: CampaignResult): void {
  if (figures.isEmpty) throw new UsageError(`${name} has no measurements for --svg to plot`)
  writeFileSync(file, plotSvg(figures, `${name}: ${counted(seeds, 'run')}`))
}

/** The value of `--jobs`, or else one thread per core, but never more threads than seeds. */
function threadCountOf({ jobs }: SimulateOptions, { seeds }: SeedRange): number {
  return Math.min(jobs ?? availableParallelism(), seeds ?? Infinity)
}

/** Starts worker threads for `use`, and stops them afterwards. Through `interruption`, `use` can react to Ctrl-C. */
async function withThreads(
  { program, hangsAfter }: SimulateEnvironment,
  { argument }: Protocol,
  scenario: Scenario,
  count: number,
  use: (threads: readonly Thread[], interruption: Interruption) => Promise<number>,
): Promise<number> {
  const interruption = new Interruption()
  const threads = Array.from({ length: count }, () => new Thread(program, { protocol: argument, scenario }, hangsAfter))
  try {
    return await use(threads, interruption)
  } finally {
    await Promise.all(threads.map((thread) => thread.stop()))
    interruption.release()
  }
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
  interruption.endBy(() => void Promise.all(threads.map((thread) => thread.stop())))

  try {
    const failedSeed = await campaign(threads, seedRange, coverage, showsTimeline(options))
    const { seconds } = coverage
    const { happened: interrupted } = interruption
    const info = { protocol: protocol.name, first: seedRange.first, threads: threads.length, seconds, interrupted }

    // There is nothing to shrink if all seeds have passed, or if the failed one crashed its thread and left no result.
    if (failedSeed?.result === undefined) return { coverage, info, finding: failedSeed, saved: undefined }

    progress.say(`seed ${failedSeed.seed} fails: ${failedSeed.result.violation?.invariant}`)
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

/**
 * Converts one machine's share of a campaign to `--seed` and `--seeds`, so that a job scheduler needs no arithmetic:
 * `--seed-index 3 --seed-count 1000` means seeds 3001 to 4000. Throws `UsageError`.
 */
function resolveSeedShare(options: SimulateOptions): SimulateOptions {
  const { seedIndex, seedCount, seeds, ...others } = options
  if (seedIndex === undefined && seedCount === undefined) return options
  if (seedIndex === undefined || seedCount === undefined)
    throw new UsageError('--seed-index and --seed-count must be used together')
  if (seeds !== undefined) throw new UsageError('--seeds cannot be combined with --seed-count: omit --seeds')

  const first = (options.seed ?? 1) + seedIndex * seedCount
  const last = first + seedCount - 1
  if (last > seedMax)
    throw new UsageError(
      `--seed-index ${seedIndex} with --seed-count ${seedCount} ends at seed ${last}, beyond the last seed, ${seedMax}`,
    )

  return { ...others, seed: first, seeds: seedCount }
}
