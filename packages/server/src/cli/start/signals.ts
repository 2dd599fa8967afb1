import type { ServerConfig } from '../../config/server-config.ts'
import { exitCodes } from '../../base/exit.ts'
import { exitNow } from './force-exit.ts'
import type { ServerLogger } from './logging.ts'
import type { ServiceManager } from './service-manager.ts'
import { onStopSignals, serverStopSignals } from '../../terminal/stop-signals.ts'
import type { RunningServer } from '../../member/server.ts'

// How a member's process reacts to signals. During startup, a request to stop ends the process at once: there are no
// requests to finish, and the startup may hang. Once the member serves clients, `untilStopRequested` takes over.
//
// A member of `synod cluster dev` also stops if its parent process goes away. In such a member, `process.connected` is
// true.

export function exitWithFailure(): void {
  exitNow(exitCodes.failed)
}

export function exitAtOnceIfParentLeaves(): void {
  if (!process.connected) return

  process.once('disconnect', exitWithFailure)
  // Listening on the channel must not keep the process alive.
  process.channel?.unref()
}

/**
 * Makes sure that these signals end the process, and returns the function that removes the handlers. An ordinary
 * process needs none, because a signal kills it by default. But the first process of a container (PID 1) ignores every
 * signal that it has no handler for.
 */
export function exitAtOnceOn(signals: readonly NodeJS.Signals[]): () => void {
  const signalsThatNeedHandler = process.pid === 1 ? signals : []
  return onStopSignals(() => exitNow(exitCodes.ok), exitWithFailure, signalsThatNeedHandler)
}

/**
 * Resolves at the first stop signal. A second one exits at once. In a member of `cluster dev`, it also resolves when
 * the channel to the parent closes, because the member's terminal is then gone.
 */
export async function untilStopRequested(signals: readonly NodeJS.Signals[]): Promise<void> {
  return new Promise((resolve) => {
    onStopSignals(resolve, exitWithFailure, signals)
    if (process.connected) {
      process.off('disconnect', exitWithFailure)
      process.on('disconnect', resolve)
      process.channel?.unref()
    }
  })
}

/**
 * Decides what SIGHUP does, and returns all signals that stop the member. SIGHUP has two customary meanings: the
 * terminal has closed, or a service should reload its files. So it is a stop signal for a member that runs on a
 * terminal, unless that member is a systemd service or has certificates. In all other cases, it calls `onReload`.
 */
export function setUpSighup(
  config: ServerConfig,
  systemd: ServiceManager,
  onReload: () => void,
): readonly NodeJS.Signals[] {
  const hasCertificates = config.tls.clients !== undefined || config.tls.peers !== undefined
  const stopSignals = serverStopSignals({ reloading: systemd.isService || hasCertificates })
  if (!stopSignals.includes('SIGHUP')) process.on('SIGHUP', onReload)
  return stopSignals
}

/** Reopens the log files, and reads the certificates again. `server` is undefined during startup. */
export function reload(server: RunningServer | undefined, log: ServerLogger): void {
  log.reopen()
  server?.reloadCertificates({ inBackground: true })
}
