import { hasMember } from 'synod/internal/runtime'
import type { StartOptions } from '../../config/start-settings.ts'
import { queueStandardError } from '../../base/output/destinations.ts'
import { checkLogOutputs, logDestinations } from './log-outputs.ts'
import { createLogger, type ServerLogger } from './logging.ts'

type LogSettings = Pick<StartOptions, 'logLevel' | 'logFormat' | 'logOutputs'>

/** Backups, the audit log, certificates, the code cache and standard error. Each uses one thread at a time. */
const sideJobs = 5
/** The journal and the snapshots. */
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
 * Leaves threads for the journal even if all side jobs hang. libuv reads the size when its pool is first used, and lets
 * name lookups take half of it.
 */
function sizeThreadPool(logs: number): void {
  process.env['UV_THREADPOOL_SIZE'] ??= String(2 * (diskThreads + sideJobs + logs))
}
