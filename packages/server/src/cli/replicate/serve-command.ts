// `synod replicate serve`: a member of `synod/libsql` without an application.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Logger } from 'synod/internal/core'
import { createClient, type Client } from 'synod/internal/libsql/serve'
import { loggableMessageOf } from 'synod/internal/runtime'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { printLine, reader } from '../../terminal/output.ts'
import { onStopSignals, serverStopSignals } from '../../terminal/stop-signals.ts'
import { exitAfter, neverWaitForWorkers } from '../start/force-exit.ts'
import { createLogger } from '../start/logging.ts'
import { ServiceManager } from '../start/service-manager.ts'
import { exitWithFailure } from '../start/signals.ts'
import { withOperatorNames, type Origins } from './option-names.ts'
import type { IsFromVariable, ServeFlags } from './serve-flags.ts'
import { configOf, type ServeConfig } from './serve-options.ts'

/** After the member has closed, a statement that never ends may keep the process for this long. */
const exitMs = 1000
const retryMs = 100

/** Runs until a signal stops it, or the member fails. Returns the exit code. */
export async function serve(flags: ServeFlags, isFromVariable: IsFromVariable): Promise<number> {
  const { config, origins } = await configOf(flags, isFromVariable)
  const log = createLogger(flags.logLevel, flags.logFormat)
  reader.needed = false
  neverWaitForWorkers()

  const client = clientFor({ log: withNames(log, origins), ...config }, origins)
  const systemd = new ServiceManager(process.env, log)
  const stopRequest = new AbortController()
  const stop = (): void => {
    log.info('stopping. A second signal ends the process at once')
    systemd.stopping()
    stopRequest.abort()
    void client.close()
  }
  const removeHandlers = onStopSignals(stop, exitWithFailure, serverStopSignals())

  try {
    await untilReady(client)
    printLine(urlOf(config))
    systemd.ready(`serves ${urlOf(config)}`)
    return await untilStopped(client)
  } catch (error) {
    if (stopRequest.signal.aborted) return exitCodes.ok

    // Under a process manager, standard error is the log.
    throw new CommandError(withOperatorNames(loggableMessageOf(error), origins), exitCodes.failed, { cause: error })
  } finally {
    await client.close()
    removeHandlers()
    await log.flush()
    exitAfter(exitMs)
  }
}

function clientFor(config: ServeConfig, origins: Origins): Client {
  try {
    return createClient(config)
  } catch (cause) {
    throw new UsageError(withOperatorNames(messageOf(cause), origins), { cause })
  }
}

function withNames(log: Logger, origins: Origins): Logger {
  const rewritten = (message: string): string => withOperatorNames(message, origins)

  return {
    debug: (message, fields) => log.debug(rewritten(message), fields),
    info: (message, fields) => log.info(rewritten(message), fields),
    warn: (message, fields) => log.warn(rewritten(message), fields),
    error: (message, fields) => {
      // The command ends with this message, so only a debugger needs it here too, with its stack.
      const level = message.startsWith('cannot start: ') ? 'debug' : 'error'
      log[level](rewritten(message), fields)
    },
  }
}

/** Waits until `/health` would pass, however long that takes. Throws if the member fails first. */
async function untilReady(client: Client): Promise<void> {
  for (;;) {
    try {
      // This query reports a failure of the start or of `setup`. With local reads, it succeeds without a quorum.
      await client.execute('SELECT 1')
      if ((await client.member).ready) return
    } catch (error) {
      const hasTimedOut = (error as { readonly code?: unknown }).code === 'SQLITE_BUSY'
      if (!hasTimedOut) throw error
    }
    await sleep(retryMs)
  }
}

async function untilStopped(client: Client): Promise<number> {
  const member = await client.member
  const halt = await member.closed

  // A removal is intended, so a process manager should not start the member again.
  if (halt === undefined || halt.code === 'removed') return exitCodes.ok
  throw new Error(`this member has stopped: ${halt.message}`, { cause: halt.cause })
}

/** Nobody can connect to a wildcard such as 0.0.0.0, but this machine's own programs can use its name for loopback. */
function urlOf({ http: { listen, tlsFiles } }: ServeConfig): string {
  const address = listen.replace(/^(?:0\.0\.0\.0|\[::\]):/, 'localhost:')
  return `${tlsFiles === undefined ? 'http' : 'https'}://${address}`
}
