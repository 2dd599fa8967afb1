// `synod start`: the life of a member's process. member/server.ts runs the member itself. This file adds the log, the
// signals, systemd's notifications, garbage collector settings and the exit. `process.connected` is true for a member
// of `synod cluster dev`, which has a channel to its parent process.

import { statSync, writeFileSync } from 'node:fs'
import { faultModels } from 'synod/internal/assembly/names'
import type { Attack } from 'synod/internal/lab/pbft'
import { CachedBundle } from '../code-cache/cached-bundle.ts'
import { isLoopback } from '../../config/addresses.ts'
import { collectGarbage } from '../../base/garbage.ts'
import { adaptHeapGrowth } from './heap-growth.ts'
import { peerAddressesOf } from '../../config/server-config.ts'
import { resolveConfig } from '../../config/resolve-config.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { isOpenToOthers } from '../../base/file-modes.ts'
import { memoryHere } from '../../base/memory.ts'
import { exitAfter, exitNow } from './force-exit.ts'
import { refuseForeignData } from '../../snapshots/foreign-directory.ts'
import type { ServerLogger } from './logging.ts'
import { openProcessLog } from './process-log.ts'
import { capacityText } from '../cluster/capacity.ts'
import { ServiceManager } from './service-manager.ts'
import { quoted } from '../../base/shell.ts'
import { onStopSignals, serverStopSignals } from '../../terminal/stop-signals.ts'
import { loadLateFiles } from './load-late-files.ts'
import { MemberHalted } from '../../member/open-member.ts'
import { findEtcdRun, keepEtcdOut } from '../../snapshots/directory-markers.ts'
import { startServer } from '../../member/server.ts'
import type { RunningServer } from '../../member/server.ts'

/** Synod creates directories with mode 0700 and files with 0600, but an existing directory keeps its mode. */
function warnOfOpenDirectory(directory: string, log: ServerLogger): void {
  const found = statSync(directory, { throwIfNoEntry: false })
  if (found?.isDirectory() !== true || !isOpenToOthers(found)) return
  log.warn(`--data-dir ${directory} is accessible to other users on this machine. Run: chmod 700 ${quoted(directory)}`)
}

/** Warns if etcd has run in this directory, and leaves a file there that keeps etcd from starting in it. */
function guardDirectory(directory: string, log: ServerLogger): void {
  const etcdRun = findEtcdRun(directory)
  if (etcdRun !== undefined) log.warn(`${etcdRun.found}: ${etcdRun.advice}`)
  try {
    keepEtcdOut(directory)
  } catch (error) {
    log.warn(`cannot write the file that keeps etcd from starting in ${directory}: ${messageOf(error)}`)
  }
}

/** Sets the name that top and pgrep show on Linux. `process.title` would also hide the arguments from ps. */
function nameProcess(name: string, log: ServerLogger): void {
  try {
    writeFileSync('/proc/self/comm', name, { flag: 'r+' })
  } catch (error) {
    log.debug(`cannot name the process: ${messageOf(error)}`)
  }
}

/** How long requests in progress may take after the stop signal. */
const graceMs = 5000
/** How long closing files and connections may take after that. A disk that hangs would take forever. */
const closingMs = 5000
/** How long the process may outlive the member. Nothing that is still pending then is needed. */
const lingerMs = 500

/**
 * Replaces the advice to remove a member and add it again. That is impossible with PBFT, which never has fewer than
 * four members, and never uses a key with a second disk.
 */
const replacementWithPbft = 'add a member with a new key, then remove this one (docs/operate/pbft.md)'

/** What differs when another command runs the member: `synod etcd`, `kubernetes start` or `cluster adversary`. */
interface Variant {
  /** Makes the member Byzantine, for experiments. */
  readonly attack?: Attack
  /** The log follows etcd's conventions. */
  readonly asEtcd?: boolean
  /** The log, if the command has already opened it. */
  readonly log?: ServerLogger
  /** Runs after the stop signal, while the member still serves. */
  readonly beforeStop?: () => Promise<void>
}

/** Runs one member until it gets a stop signal or halts. */
export async function start(options: StartOptions, variant: Variant = {}): Promise<number> {
  try {
    return await run(options, variant)
  } catch (error) {
    if (!(error instanceof MemberHalted)) throw error

    // Report the reason to the parent process. It would otherwise mistake a removal for a graceful stop, and a lost
    // disk for a problem that a restart fixes.
    if (process.connected) process.send?.(error.code)
    if (faultModels[options.engine].isByzantine)
      error.message = error.message.replace(/remove (?:it|this one|the member) and add it again.*/, replacementWithPbft)
    throw error
  }
}

async function run(
  options: StartOptions,
  { attack, asEtcd = false, beforeStop, log: opened }: Variant,
): Promise<number> {
  const config = attack === undefined ? resolveConfig(options) : asByzantine(resolveConfig(options), attack)
  refuseForeignData(config.directory, options)

  const log = opened ?? openProcessLog(options, config.directory, asEtcd)
  nameProcess(asEtcd ? 'etcd' : 'synod', log)
  process.on('SIGUSR1', () => log.reopen())
  if (attack !== undefined) log.warn(`UNSAFE: this member is Byzantine (${attack})`)
  for (const warning of config.warnings) log.warn(warning)
  log.info(capacityText(config, memoryHere()))
  warnOfOpenDirectory(config.directory, log)

  // Until the member serves clients, a signal exits at once: there is nothing to finish, and startup may hang.
  if (process.connected) {
    process.once('disconnect', exitWithFailure)
    process.channel?.unref()
  }
  // A member of `cluster dev` reports to its parent process instead of systemd, so it gets an empty environment here.
  const systemd = new ServiceManager(process.connected ? {} : process.env, log)
  // A service, or a member with certificates, reloads at SIGHUP instead of stopping.
  const reloading = systemd.isService || config.tls.clients !== undefined || config.tls.peers !== undefined
  let started: RunningServer | undefined
  const signals = serverStopSignals({ reloading })
  if (!signals.includes('SIGHUP')) process.on('SIGHUP', () => reload(started, log))
  // The first process of a container (PID 1) ignores signals that it has no handler for. Others need no handler yet.
  const removeStartupHandlers = onStopSignals(
    () => exitNow(exitCodes.ok),
    exitWithFailure,
    process.pid === 1 ? signals : [],
  )

  loadLateFiles()
  collectLessOften(log)
  const server = await startServer(config, log).catch(async (error: unknown) => {
    await prepareExit(log)
    throw error
  })
  started = server
  guardDirectory(config.directory, log)
  collectAfterStartup()

  const stopRequested = untilStopRequested(signals)
  removeStartupHandlers()

  // Tell the parent, which cannot find out by probing the port: another process may be listening there.
  if (process.connected) process.send?.('serving')
  const status = `member ${config.name} serves clients on ${server.clientUrls.join(', ')}`
  if (asEtcd) void systemd.readyAfter(server.ready, status)
  else systemd.ready(status)
  log.info(status, {
    member: server.identity.self,
    cluster: server.identity.cluster,
    directory: config.directory,
    ...(server.metricsUrls.length === 0 ? {} : { metrics: server.metricsUrls.join(', ') }),
  })
  if (asEtcd) void server.ready.then(() => log.info('ready to serve client requests'))

  // Serve until a stop is requested, or until the member halts by itself.
  const readyToStop = stopRequested.then(beforeStop).then(() => undefined)
  const halt = await Promise.race([readyToStop, server.halted])
  systemd.stopping()
  if (halt !== undefined) {
    const noGraceMs = 0
    await stopServer(server, noGraceMs, log)
    throw new MemberHalted(halt.code === 'removed' ? halt.message : `the member stopped: ${halt.message}`, halt)
  }
  await stopGracefully(server, log)
  return exitCodes.ok
}

/** Byzantine members are only for experiments on one machine. */
function asByzantine(config: ServerConfig, attack: Attack): ServerConfig {
  const listeners = [
    ...config.clientAddresses,
    ...config.httpAddresses,
    ...config.metricsAddresses,
    ...peerAddressesOf(config),
  ]
  if (faultModels[config.engine].isByzantine && listeners.every(isLoopback)) return { ...config, attack }
  throw new UsageError('a Byzantine member must listen only on loopback, and needs --engine pbft')
}

function reload(server: RunningServer | undefined, log: ServerLogger): void {
  log.reopen()
  server?.reloadCertificates({ inBackground: true })
}

function exitWithFailure(): void {
  exitNow(exitCodes.failed)
}

async function stopGracefully(server: RunningServer, log: ServerLogger): Promise<void> {
  log.info(`stopping: transferring leadership and finishing requests in progress, for at most ${graceMs / 1000} s`)
  await stopServer(server, graceMs, log)
}

/** Stops the member, and makes sure that its process exits, whatever hangs or is left behind. */
async function stopServer(server: RunningServer, gracePeriodMs: number, log: ServerLogger): Promise<void> {
  const deadline = setTimeout(() => {
    log.error(
      `the member has not stopped within ${(gracePeriodMs + closingMs) / 1000} s, so it exits now: check its disk`,
    )
    void log.flush().then(exitWithFailure)
  }, gracePeriodMs + closingMs)
  try {
    await server.stop(gracePeriodMs)
    // A member that has halted gets no grace period, and its last line is the reason.
    if (gracePeriodMs > 0) log.info('stopped')
  } finally {
    clearTimeout(deadline)
    await prepareExit(log)
  }
}

/** Flushes the log, and schedules a forced exit, because a file operation that hangs would keep the process alive. */
async function prepareExit(log: ServerLogger): Promise<void> {
  await log.flush()
  exitAfter(lingerMs)
}

/**
 * Resolves at the first stop signal. A second one exits at once. A member of `cluster dev` also stops when the channel
 * to its parent closes, because its terminal is gone.
 */
async function untilStopRequested(signals: readonly NodeJS.Signals[]): Promise<void> {
  return new Promise((resolve) => {
    onStopSignals(resolve, exitWithFailure, signals)
    if (process.connected) {
      process.off('disconnect', exitWithFailure)
      process.on('disconnect', resolve)
      process.channel?.unref()
    }
  })
}

/** With V8's own limits, full garbage collections would take nearly half of a follower's CPU time. */
function collectLessOften(log: ServerLogger): void {
  // Wait, because a changed V8 flag invalidates the precompiled code of every module that is loaded later. The code
  // cache is saved just before the change, when it includes an election and the first requests.
  setTimeout(() => {
    void CachedBundle.running?.save(log)
    adaptHeapGrowth()
  }, 1000).unref()
}

/** Long enough for the first election and the first requests to go first. */
const settledAfterMs = 2000
/** A larger heap would make the pause noticeable. */
const smallHeapBytes = 32 * 2 ** 20

/**
 * Collects garbage once, soon after startup. Recovery has read whole journal segments, and an idle member allocates too
 * little for V8 to free them.
 */
function collectAfterStartup(): void {
  setTimeout(() => collectGarbage(smallHeapBytes), settledAfterMs).unref()
}
