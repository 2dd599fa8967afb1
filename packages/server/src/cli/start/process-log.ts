import { hasMember } from 'synod/internal/runtime'
import type { StartOptions } from '../../config/start-settings.ts'
import { queueStandardError } from '../../base/output/destinations.ts'
import { checkLogOutputs, logDestinations } from './log-outputs.ts'
import { createLogger, type ServerLogger } from './logging.ts'

type LogSettings = Pick<StartOptions, 'logLevel' | 'logFormat' | 'logOutputs'>

// The number of threads in libuv's pool that each kind of work may occupy.
/** Backups, the audit log, certificates, the code cache and standard error. Each uses one thread at a time. */
const sideJobs = 5
/** One each for the journal and the snapshots. */
const diskThreads = 2

/**
 * Opens the log of a process that runs a member. A member without data throws a `CommandError` if a log file cannot be
 * opened, which reveals a wrong path. One with data starts anyway, because the quorum may depend on it.
 */
export function openProcessLog(options: LogSettings, directory: string, asEtcd: boolean): ServerLogger {
  const { logLevel, logFormat, logOutputs: outputs } = options
  if (!hasMember(directory)) checkLogOutputs(outputs)

  sizeThreadPool(logDestinations(outputs).length)
  queueStandardError()
  return createLogger(logLevel, logFormat, { outputs, asEtcd })
}

/**
 * Makes the pool large enough that the journal has a thread even if all side jobs and log destinations hang. The size
 * is doubled, because libuv lets name lookups take half of the pool. It reads the variable when the pool is first used.
 */
function sizeThreadPool(logDestinationCount: number): void {
  process.env['UV_THREADPOOL_SIZE'] ??= String(2 * (diskThreads + sideJobs + logDestinationCount))
}
