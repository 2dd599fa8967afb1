import { hasMember } from 'synod/internal/runtime'
import type { StartOptions } from '../../config/start-settings.ts'
import { queueStandardError } from '../../base/output/standard-streams.ts'
import { checkLogOutputs, logDestinations } from './log-outputs.ts'
import { createLogger, type ServerLogger } from './logging.ts'

type LogSettings = Pick<StartOptions, 'logLevel' | 'logFormat' | 'logOutputs'>

/**
 * Opens the log of a process that runs a member. `directory` is the member's data directory, and `asEtcd` makes JSON
 * lines look like etcd's.
 */
export function openProcessLog(options: LogSettings, directory: string, asEtcd: boolean): ServerLogger {
  const { logLevel, logFormat, logOutputs: outputs } = options

  // At a member's first start, a log file that cannot be opened is probably a wrong path, so this throws. A member that
  // already has data starts anyway, because the cluster's quorum may depend on it.
  const isFirstStart = !hasMember(directory)
  if (isFirstStart) checkLogOutputs(outputs)

  // libuv fixes the size of its thread pool at the first use, which may be the opening of a log file.
  sizeThreadPool(logDestinations(outputs).length)

  // Send Node.js's own writes to standard error through the log's queue, so that they cannot block the process.
  queueStandardError()
  return createLogger(logLevel, logFormat, { outputs, asEtcd })
}

/** One thread for the journal, and one for snapshots. */
const storageThreads = 2
/** One thread each for backups, the audit log, certificates, the code cache and standard error. */
const sideJobThreads = 5

/**
 * File operations run in libuv's thread pool, and one that hangs keeps its thread. This makes the pool so large that
 * the journal still gets a thread if all side jobs and all log destinations hang.
 */
function sizeThreadPool(logDestinationCount: number): void {
  const fileThreads = storageThreads + sideJobThreads + logDestinationCount
  // libuv lets name lookups occupy half of the pool, so double the number.
  process.env['UV_THREADPOOL_SIZE'] ??= String(2 * fileThreads)
}
