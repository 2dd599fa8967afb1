import { extname } from 'node:path'
import { UsageError } from '../../base/exit.ts'
import { threadProgram } from '../../base/thread-programs.ts'
import { campaignFlags, runCampaign } from './campaign-command.ts'
import { findProtocol } from './protocols.ts'
import { replayFile } from './replay-command.ts'
import { resolveSeedShare } from './seed-range.ts'
import type { SimulateOptions } from './settings.ts'
import type { SimulateEnvironment } from './worker-threads.ts'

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

/** The campaigns in verify/campaigns, which this command ran until release 0.5.0. */
const movedCampaigns: ReadonlySet<string> = new Set(['server', 'replicate', 'joining', 'libsql', 'pages'])

/**
 * Runs a campaign or replays a file, and returns the exit code. `target` is the command's argument: a built-in
 * protocol, or the file of a user's protocol. All runs happen in worker threads, so that one that hangs can be stopped.
 * Throws `UsageError`.
 */
export async function simulate(
  target: string | undefined,
  rawOptions: SimulateOptions,
  environment: SimulateEnvironment = production,
): Promise<number> {
  if (target !== undefined && movedCampaigns.has(target))
    throw new UsageError(
      `the campaign "${target}" tests Synod itself, and is not part of this command. ` +
        `In a clone of Synod's repository, run: npm run campaign -- ${target}\n` +
        'To test your own application, use simulateCluster or simulateReplicas.',
    )

  const options = resolveSeedShare(rawOptions)
  const asksForCampaign = campaignFlags(options).length > 0
  if (options.artefact !== undefined && !asksForCampaign)
    return replayFile(options.artefact, target, options, environment)

  return runCampaign(target ?? defaultProtocol, options, environment)
}
