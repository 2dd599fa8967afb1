import { extname } from 'node:path'
import { UsageError } from '../../base/exit.ts'
import { threadProgram } from '../../base/thread-programs.ts'
import { campaignFlags, runCampaign } from './campaign-command.ts'
import { findProtocol } from './protocols.ts'
import { replayFile } from './replay-command.ts'
import { seedRangeOf } from './seed-range.ts'
import { seedMax, type SimulateOptions } from './settings.ts'
import { simulateSystem } from './system-command.ts'
import { isSystem } from './systems.ts'
import { threadCountOf, type SimulateEnvironment } from './worker-threads.ts'

// `synod simulate` tests a protocol in random runs. A seed determines the plan of one run: its nodes, faults and client
// requests. A campaign runs a range of seeds, and an optional scenario file fixes parts of every plan.
//
// If a run fails, it is shrunk: events are removed from its plan for as long as it still fails. The smallest plan is
// saved in a replay file (an "artefact"), which this command can run again. The flag `--artefact` names that file for
// both purposes: it is written if the other flags ask for a campaign, and is otherwise read and replayed.

const production: SimulateEnvironment = {
  findProtocol,
  program: threadProgram(new URL(`./worker${extname(import.meta.filename)}`, import.meta.url)),
  hangsAfter: 60_000,
}

const defaultProtocol = 'raft'

/**
 * Runs a campaign or replays a file, and returns the exit code. `target` is the command's argument: a built-in
 * protocol, the file of a user's protocol, or a whole system. All runs happen in worker threads, so
 * that one that hangs can be stopped. Throws `UsageError`.
 */
export async function simulate(
  target: string | undefined,
  rawOptions: SimulateOptions,
  environment: SimulateEnvironment = production,
): Promise<number> {
  const options = resolveSeedShare(rawOptions)
  if (isSystem(target)) {
    const seedRange = seedRangeOf(target, options)
    return simulateSystem(target, options, seedRange, { ...environment, jobs: threadCountOf(options, seedRange) })
  }

  const asksForCampaign = campaignFlags(options).length > 0
  if (options.artefact !== undefined && !asksForCampaign)
    return replayFile(options.artefact, target, options, environment)

  return runCampaign(target ?? defaultProtocol, options, environment)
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
