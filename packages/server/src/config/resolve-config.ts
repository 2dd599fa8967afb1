import { existsSync } from 'node:fs'
import { present } from 'synod/internal/core'
import { contactLengthMax, writeContact } from 'synod/internal/member'
import { messageOf, UsageError } from '../base/exit.ts'
import { peerUrlsOf, type FirstMember } from '../base/identity.ts'
import { memoryHere, quotaOf, quotaWarning, storeHeapMax } from '../base/memory.ts'
import type { Address } from './addresses.ts'
import { auditLogSettingsOf } from './audit-settings.ts'
import { authSettingsOf } from './auth-settings.ts'
import { autoCompaction } from './auto-compaction.ts'
import { backupSettingsOf } from './backup-settings.ts'
import {
  checkLeaderPriority,
  checkRequestLimits,
  checkRevertedMajority,
  checkQuota,
  resolveSigning,
} from './byzantine-settings.ts'
import { resolveClients } from './client-urls.ts'
import { corsOriginsOf } from './cors.ts'
import { corruptionCheckSettingsOf } from './corruption-checks.ts'
import { checkDataDir } from './data-dir.ts'
import { checkName, resolvePeers } from './initial-members.ts'
import { metricsAddresses } from './metrics-addresses.ts'
import { isYes, parseTime } from './options.ts'
import { copiedSettingsOf, peerAddressesOf, type ServerConfig } from './server-config.ts'
import { SettingChecks } from './setting-lines.ts'
import { withDefaults } from './setting-table.ts'
import { startSettings, type StartOptions, type StartValues } from './start-settings.ts'
import { autoTlsOf, clientTls, peerTls } from './tls-settings.ts'
import { checkSchemesMatchTls } from './url-security.ts'

/** The options of `synod start`, with every default filled in. */
type Options = StartOptions & StartValues

/**
 * Validates the options and returns the configuration for `startServer`. It opens no port and does not create the data
 * directory. Throws one error that lists every problem with its flag.
 */
export function resolveConfig(given: StartOptions): ServerConfig {
  const options = withDefaults<Options>(startSettings, given)

  // Parsing the command line has already found two kinds of problems with settings that were meant for etcd. A flag
  // without effect is worth a warning. An `ETCD_*` variable that would be unsafe to ignore is an error.
  const { ignored: ignoredFlagWarnings, unread: etcdVariableErrors } = options
  const warnings = [...(ignoredFlagWarnings ?? [])]
  const checks = new SettingChecks(options.settingLines)
  for (const error of etcdVariableErrors ?? []) checks.add(error)

  // If a check throws, `checks.run` records the error and returns undefined, so that one start reports all errors.
  checks.run(() => checkDirectoryAndName(options))
  checks.run(() => checkElectionTimeout(options))
  checks.run(() => checkLeaderPriority(options))
  checks.run(() => checkRevertedMajority(options))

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
    forceNewCluster: isYes(options.forceNewCluster),
    acceptRevertedMajority: isYes(options.acceptRevertedMajority),
    strictAdd: isYes(options.strictAdd),
    signing,
    autoCompaction: compaction,
    snapshotEntries: options.snapshotCount,
    watchProgressInterval: present(watchProgressInterval, noError),
    // For these two flags, 0 means no limit.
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

type Network = ReturnType<typeof resolveClients> &
  ReturnType<typeof resolvePeers> &
  Pick<ServerConfig, 'metricsAddresses' | 'tls' | 'autoTls'>

/** Resolves all addresses and their TLS settings. Returns undefined if an error prevents checking them together. */
function resolveNetwork(options: Options, checks: SettingChecks, warnings: string[]): Network | undefined {
  // The TLS settings are wrapped in an object to tell two cases apart: a port without a certificate gives
  // `{ tls: undefined }`, whereas a failed check gives undefined.
  const clientPort = checks.run(() => ({ tls: clientTls(options, checks) }))
  const peerPort = checks.run(() => ({ tls: peerTls(options, checks) }))
  const autoTls = autoTlsOf(options, checks, warnings)
  const clients = checks.run(() => resolveClients(options, warnings))
  const peers = checks.run(() => resolvePeers(options, peerPort, warnings, checks))
  if (clientPort === undefined || peerPort === undefined || clients === undefined || peers === undefined)
    return undefined

  // `httpAddresses` are those of `--listen-client-http-urls`.
  const { clientAddresses, httpAddresses, advertisedClientUrls } = clients
  const peerAddresses = peerAddressesOf(peers)
  const publishedUrls = advertisedClientUrls ?? clientAddresses.map(({ url }) => url)
  checks.run(() => checkMetadataLength(peers.self, publishedUrls))
  checks.run(() => checkPortsDiffer(clientAddresses, peerAddresses))

  const tls = { clients: clientPort.tls, peers: peerPort.tls }
  const hasCertificate = (tls.clients ?? autoTls.clients) !== undefined
  const otherAddresses = [...clientAddresses, ...httpAddresses, ...peerAddresses]
  const metrics = metricsAddresses(options.listenMetricsUrls, hasCertificate, otherAddresses, warnings)

  // These addresses all use the client port's certificate. An https:// URL needs a certificate, and a certificate must
  // be used by some https:// URL. The check is skipped if `--auto-tls` generates the certificate.
  const certificateAddresses = [...clientAddresses, ...httpAddresses, ...metrics]
  if (autoTls.clients === undefined)
    checks.run(() => checkSchemesMatchTls(tls.clients, certificateAddresses, '--listen-client-urls'))

  return { ...clients, ...peers, metricsAddresses: metrics, tls, autoTls }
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

/** Clients and peers need different ports. Port 0 stands for any free port, so it never conflicts. */
function checkPortsDiffer(clientAddresses: readonly Address[], peerAddresses: readonly Address[]): void {
  const clashing = clientAddresses.find(({ port }) => port !== 0 && peerAddresses.some((peer) => peer.port === port))
  if (clashing === undefined) return
  throw new UsageError(
    `--listen-client-urls and --listen-peer-urls are both on port ${clashing.port}: use different ports`,
  )
}

/**
 * A member publishes its name, its URLs and the ID of its disk to the cluster, in a text of limited length (its
 * "contact"). This checks that the text will fit. The disk's ID is not known yet, so zeros stand in for it.
 */
function checkMetadataLength(self: FirstMember, clientUrls: readonly string[]): void {
  const { length } = writeContact({ name: self.name, peerUrls: peerUrlsOf(self), clientUrls, disk: '0'.repeat(64) })
  if (length <= contactLengthMax) return
  throw new UsageError(
    `--advertise-client-urls: this member's metadata would have ${length} characters, but the limit is ` +
      `${contactLengthMax}: use fewer or shorter URLs`,
  )
}
