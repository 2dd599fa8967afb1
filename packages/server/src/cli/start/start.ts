import { statSync, writeFileSync } from 'node:fs'
import { faultModels } from 'synod/internal/assembly/names'
import type { Attack } from 'synod/internal/lab/pbft'
import { isLoopback } from '../../config/addresses.ts'
import { peerAddressesOf } from '../../config/server-config.ts'
import { resolveConfig } from '../../config/resolve-config.ts'
import type { ServerConfig } from '../../config/server-config.ts'
import type { StartOptions } from '../../config/start-settings.ts'
import { exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { isOpenToOthers } from '../../base/file-modes.ts'
import { memoryHere } from '../../base/memory.ts'
import { refuseForeignData } from '../../snapshots/foreign-directory.ts'
import type { ServerLogger } from './logging.ts'
import { openProcessLog } from './process-log.ts'
import { capacityText } from '../cluster/capacity.ts'
import { ServiceManager } from './service-manager.ts'
import { quoted } from '../../base/shell.ts'
import { loadLateFiles } from './load-late-files.ts'
import { MemberHalted } from '../../member/start-errors.ts'
import { findEtcdRun, keepEtcdOut } from '../../snapshots/directory-markers.ts'
import { startServer } from '../../member/server.ts'
import type { RunningServer } from '../../member/server.ts'
import { exitAtOnceIfParentLeaves, exitAtOnceOn, reload, setUpSighup, untilStopRequested } from './signals.ts'
import { prepareExit, stopGracefully, stopServer } from './stop-server.ts'
import { collectAfterStartup, collectLessOften } from './tune-collector.ts'

// `synod start`: the life of a member's process. member/server.ts runs the member itself. This file adds the log, the
// signals, systemd's notifications and the exit.
//
// `synod cluster dev` runs each of its members as a child process, with a message channel to the parent. In such a
// child, `process.connected` is true, and the member reports to its parent instead of systemd.

/** What differs when another command runs the member: `synod etcd`, `kubernetes start` or `cluster adversary`. */
interface Variant {
  /** Makes the member Byzantine, for experiments. */
  readonly attack?: Attack
  /** The log and the report of readiness follow etcd's conventions. */
  readonly asEtcd?: boolean
  /** The log, if the command has already opened it. */
  readonly log?: ServerLogger
  /** Runs after the stop signal, while the member still serves. */
  readonly beforeStop?: () => Promise<void>
}

/** Runs one member until it gets a stop signal, or halts by itself, as when its disk fails or it is removed. */
export async function start(options: StartOptions, variant: Variant = {}): Promise<number> {
  try {
    return await runMember(options, variant)
  } catch (error) {
    if (!(error instanceof MemberHalted)) throw error

    // Tell the parent process why the member has halted. The parent would otherwise mistake a removal for a graceful
    // stop, and a lost disk for a problem that a restart fixes.
    if (process.connected) process.send?.(error.code)
    if (faultModels[options.engine].isByzantine) error.message = withPbftAdvice(error.message)
    throw error
  }
}

/**
 * Some messages advise to remove the member and add it again. That is impossible with PBFT, which never has fewer than
 * four members, and never uses a member's key with a second disk. This puts in the procedure that does work.
 */
function withPbftAdvice(message: string): string {
  return message.replace(
    /remove (?:it|this one|the member) and add it again.*/,
    'add a member with a new key, then remove this one (docs/operate/pbft.md)',
  )
}

async function runMember(options: StartOptions, variant: Variant): Promise<number> {
  const { attack, asEtcd = false, beforeStop } = variant
  const honestConfig = resolveConfig(options)
  const config = attack === undefined ? honestConfig : asByzantine(honestConfig, attack)
  refuseForeignData(config.directory, options)

  // 1. Set up the process: its log, its name and its signals.
  const log = variant.log ?? openProcessLog(options, config.directory, asEtcd)
  nameProcess(asEtcd ? 'etcd' : 'synod', log)
  process.on('SIGUSR1', () => log.reopen())
  if (attack !== undefined) log.warn(`UNSAFE: this member is Byzantine (${attack})`)
  for (const warning of config.warnings) log.warn(warning)
  log.info(capacityText(config, memoryHere()))
  warnOfOpenDirectory(config.directory, log)

  exitAtOnceIfParentLeaves()
  // With an empty environment, `ServiceManager` finds no systemd, and does nothing.
  const systemd = new ServiceManager(process.connected ? {} : process.env, log)

  // The signal handlers are installed before the member exists: `serverOnceStarted` is set only in step 2. SIGHUP
  // either reloads the member's files, or is one of the `stopSignals`. Until the member serves, a stop signal ends the
  // process at once.
  let serverOnceStarted: RunningServer | undefined
  const stopSignals = setUpSighup(config, systemd, () => reload(serverOnceStarted, log))
  const removeStartupHandlers = exitAtOnceOn(stopSignals)

  // 2. Start the member. Files that it needs only later are loaded now, because an upgrade of the package may delete
  // them. The two `collect…` functions tune garbage collection, and `prepareExit` flushes the log.
  loadLateFiles()
  collectLessOften(log)
  const server = await startServer(config, log).catch(async (error: unknown) => {
    await prepareExit(log)
    throw error
  })
  serverOnceStarted = server
  guardAgainstEtcd(config.directory, log)
  collectAfterStartup()

  // From now on, a stop is graceful. The new handlers are installed first, so that no signal finds the process without.
  const stopRequested = untilStopRequested(stopSignals)
  removeStartupHandlers()
  announceServing(server, config, { systemd, log, asEtcd })

  // 3. Serve until a stop is requested, or until the member halts by itself. `halt` is the reason for the halt, or
  // undefined after a request to stop.
  const readyToStop = stopRequested.then(beforeStop).then(() => undefined)
  const halt = await Promise.race([readyToStop, server.halted])

  // 4. Stop.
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

/** Sets the name that top and pgrep show on Linux. Setting `process.title` would also hide the arguments from ps. */
function nameProcess(name: string, log: ServerLogger): void {
  try {
    writeFileSync('/proc/self/comm', name, { flag: 'r+' })
  } catch (error) {
    log.debug(`cannot name the process: ${messageOf(error)}`)
  }
}

/** Synod creates directories with mode 0700 and files with 0600, but an existing directory keeps its mode. */
function warnOfOpenDirectory(directory: string, log: ServerLogger): void {
  const stats = statSync(directory, { throwIfNoEntry: false })
  if (stats?.isDirectory() !== true || !isOpenToOthers(stats)) return
  log.warn(`--data-dir ${directory} is accessible to other users on this machine. Run: chmod 700 ${quoted(directory)}`)
}

/** Warns if etcd has run in this directory, and leaves a file there that keeps etcd from starting in it. */
function guardAgainstEtcd(directory: string, log: ServerLogger): void {
  const etcdRun = findEtcdRun(directory)
  if (etcdRun !== undefined) log.warn(`${etcdRun.found}: ${etcdRun.advice}`)
  try {
    keepEtcdOut(directory)
  } catch (error) {
    log.warn(`cannot write the file that keeps etcd from starting in ${directory}: ${messageOf(error)}`)
  }
}

/** Tells the parent process, systemd and the log that the member serves clients. */
function announceServing(
  server: RunningServer,
  config: ServerConfig,
  { systemd, log, asEtcd }: { systemd: ServiceManager; log: ServerLogger; asEtcd: boolean },
): void {
  // The parent cannot find this out by probing the port, because another process may be listening there.
  if (process.connected) process.send?.('serving')

  // etcd counts as ready only once it has joined its cluster and has a leader. That is when `server.ready` resolves.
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
}
