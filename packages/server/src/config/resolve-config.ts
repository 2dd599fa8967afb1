import { existsSync } from 'node:fs'
import { present, readConsent } from 'synod/internal/core'
import { messageOf, UsageError } from '../base/exit.ts'
import { memoryHere, quotaOf, quotaWarning, storeHeapMax } from '../base/memory.ts'
import { auditLogSettingsOf } from './audit-settings.ts'
import { authSettingsOf } from './auth-settings.ts'
import { autoCompaction } from './auto-compaction.ts'
import { backupSettingsOf } from './backup-settings.ts'
import {
  checkLeaderPriority,
  checkQuota,
  checkRequestLimits,
  checkRevertedMajority,
  resolveSigning,
} from './byzantine-settings.ts'
import { corsOriginsOf } from './cors.ts'
import { corruptionCheckSettingsOf } from './corruption-checks.ts'
import { checkConsentDate, lacksConsent } from './creation-consent.ts'
import { checkDataDir } from './data-dir.ts'
import { checkName } from './initial-members.ts'
import { isYes, parseTime } from './options.ts'
import { resolveNetwork } from './resolve-network.ts'
import { copiedSettingsOf, type ServerConfig } from './server-config.ts'
import { SettingChecks } from './setting-lines.ts'
import { withBooleans, withDefaults } from './setting-table.ts'
import { startSettings, type StartOptions, type StartValues } from './start-settings.ts'

/** The options of `synod start`, with every default filled in. */
type Options = StartOptions & StartValues

/**
 * Validates the options and returns the configuration for `startServer`. It opens no port and does not create the data
 * directory. Throws one error that lists every problem with its flag.
 */
export function resolveConfig(given: StartOptions): ServerConfig {
  const options = withDefaults<Options>(startSettings, withBooleans(startSettings, given))
  const consent = readConsent(options.acceptRevertedMajority)

  // Parsing the command line has already found two kinds of problems with settings that were meant for etcd. A flag
  // without effect is worth a warning. An `ETCD_*` variable that would be unsafe to ignore is an error.
  const { ignored: ignoredFlagWarnings, unread: etcdVariableErrors } = options
  const warnings = [...(ignoredFlagWarnings ?? [])]
  const checks = new SettingChecks(options.settingLines)
  for (const error of etcdVariableErrors ?? []) checks.add(error)

  // If a check throws, `checks.run` records the error and returns undefined, so that one start reports all errors.
  checks.run(() => checkDirectoryAndName(options))
  checks.run(() => checkConsentDate(options.create))
  checks.run(() => checkElectionTimeout(options))
  checks.run(() => checkLeaderPriority(options))
  checks.run(() => checkRevertedMajority({ ...options, acceptRevertedMajority: consent }))

  const directory = options.dataDir ?? `synod-data/${options.name}`
  const compaction = checks.run(() => autoCompaction(options.autoCompactionMode, options.autoCompactionRetention))
  const watchProgressInterval = checks.run(() => progressInterval(options.watchProgressNotifyInterval))
  const auth = checks.run(() => authSettingsOf(options))
  const network = checks.run(() => resolveNetwork(options, checks, warnings))
  const storeLimits = checks.run(() => resolveStoreLimits(options, warnings))
  // The signing keys are checked against the cluster's members, so that step is skipped if those are unknown.
  const signing = network && checks.run(() => resolveSigning(options, network.cluster))
  const backups = checks.run(() => backupSettingsOf(options, directory))
  const auditLog = checks.run(() => auditLogSettingsOf(options))
  checks.run(() => checkRequestLimits(options))
  const corruptionChecks = checks.run(() => corruptionCheckSettingsOf(options, warnings))
  const corsOrigins = checks.run(() => corsOriginsOf(options.cors, warnings))

  const { error } = checks
  if (error !== undefined) throw error

  // No check has failed, so each has returned its result. `present` asserts that, with this message.
  const noError = 'settings without an error make a configuration'
  return {
    ...copiedSettingsOf(options),
    ...present(network, noError),
    ...present(storeLimits, noError),
    directory,
    state: options.initialClusterState,
    lacksConsent: lacksConsent(options.create, present(network, noError)),
    forceNewCluster: isYes(options.forceNewCluster),
    acceptRevertedMajority: consent !== false,
    restoreName: typeof consent === 'string' ? consent : undefined,
    strictAdd: isYes(options.strictAdd),
    signing,
    autoCompaction: compaction,
    snapshotEntries: options.snapshotCount,
    watchProgressInterval: present(watchProgressInterval, noError),
    // For these two flags, 0 means no limit, as does leaving them out.
    maxConcurrentStreams: options.maxConcurrentStreams === 0 ? Infinity : (options.maxConcurrentStreams ?? Infinity),
    userRateLimit: options.userRateLimit === 0 ? undefined : options.userRateLimit,
    auth: present(auth, noError),
    backups,
    auditLog,
    corruptionChecks: present(corruptionChecks, noError),
    corsOrigins: present(corsOrigins, noError),
    warnings,
  }
}

/** The store lives in memory, so its limits depend on the machine. */
function resolveStoreLimits(options: Options, warnings: string[]): Pick<ServerConfig, 'quotaBytes' | 'storeHeapBytes'> {
  const memory = memoryHere()
  const quotaBytes = quotaOf(options.quotaBackendBytes, memory)
  checkQuota(quotaBytes, options.engine)

  const tooLarge = quotaWarning(quotaBytes, memory)
  if (tooLarge !== undefined) warnings.push(tooLarge)

  return { quotaBytes, storeHeapBytes: storeHeapMax(memory) }
}

function checkDirectoryAndName({ dataDir, name, forceNewCluster, bumpRevision }: StartOptions): void {
  checkDataDir(dataDir)
  if (bumpRevision !== undefined && !isYes(forceNewCluster))
    throw new UsageError('--bump-revision needs --force-new-cluster. After a recovery, remove both')
  if (isYes(forceNewCluster) && dataDir !== undefined && !existsSync(dataDir))
    throw new UsageError(
      `--data-dir ${dataDir} does not exist: --force-new-cluster needs a surviving member's directory`,
    )
  checkName(name, '--name')
}

function checkElectionTimeout({ electionTimeout, heartbeatInterval }: StartOptions): void {
  if (electionTimeout >= 5 * heartbeatInterval) return
  throw new UsageError(
    `--election-timeout ${electionTimeout} must be at least 5 times --heartbeat-interval ${heartbeatInterval}: ` +
      `otherwise a single late heartbeat can trigger an election`,
  )
}

/**
 * Parses `--watch-progress-notify-interval` to milliseconds. A plain number is in nanoseconds, as in etcd's
 * configuration files.
 */
export function progressInterval(text: string): number {
  const setting = `--watch-progress-notify-interval ${text}`
  let intervalMs: number
  try {
    intervalMs = /^\d+$/.test(text) ? Number(text) / 1e6 : parseTime(text)
  } catch (error) {
    throw new UsageError(`${setting}: ${messageOf(error)}`)
  }

  if (intervalMs >= 1) return intervalMs
  throw new UsageError(`${setting}: at least 1ms is expected`)
}
