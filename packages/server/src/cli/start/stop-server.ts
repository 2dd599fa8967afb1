import { exitAfter } from './force-exit.ts'
import type { ServerLogger } from './logging.ts'
import type { RunningServer } from '../../member/server.ts'
import { exitWithFailure } from './signals.ts'

// Stops a running member within a time limit, and makes sure that its process exits afterwards.

/** How long requests in progress may take after the stop signal. */
const graceMs = 5000
/** How long closing files and connections may take after that. Without a limit, a hanging disk would take forever. */
const closingMs = 5000
/** How long the process may outlive the member. Nothing that is still pending then is needed. */
const lingerMs = 500

export async function stopGracefully(server: RunningServer, log: ServerLogger): Promise<void> {
  log.info(`stopping: transferring leadership and finishing requests in progress, for at most ${graceMs / 1000} s`)
  await stopServer(server, graceMs, log)
}

/** Stops the member, and makes sure that its process exits, whatever hangs or is left behind. */
export async function stopServer(server: RunningServer, gracePeriodMs: number, log: ServerLogger): Promise<void> {
  const limitMs = gracePeriodMs + closingMs
  const giveUpTimer = setTimeout(() => {
    log.error(`the member has not stopped within ${limitMs / 1000} s, so it exits now: check its disk`)
    void log.flush().then(exitWithFailure)
  }, limitMs)

  try {
    await server.stop(gracePeriodMs)
    // A member that has halted gets no grace period. Its last line should be the reason for the halt, not "stopped".
    const isGraceful = gracePeriodMs > 0
    if (isGraceful) log.info('stopped')
  } finally {
    clearTimeout(giveUpTimer)
    await prepareExit(log)
  }
}

/** Flushes the log, and schedules a forced exit, because a file operation that hangs would keep the process alive. */
export async function prepareExit(log: ServerLogger): Promise<void> {
  await log.flush()
  exitAfter(lingerMs)
}
