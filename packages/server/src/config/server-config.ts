import { existsSync } from 'node:fs'
import { homedir } from 'node:os'
import { faultModels, type EngineName } from 'synod/internal/assembly/names'
import { assert } from 'synod/internal/core'
import { contactLengthMax, defaultMemberOptions, writeContact } from 'synod/internal/member'
import { budgetLimits, txnOperationsMax } from 'synod/internal/store'
import type { Attack } from 'synod/internal/lab/pbft'
import { isLoopback, isWildcard, parseAddress, parseAddresses, parseClientAddresses } from './addresses.ts'
import type { Address } from './addresses.ts'
import { auditLogSettingsOf, type AuditLogSettings } from './audit-settings.ts'
import { authSettingsOf } from './auth-settings.ts'
import type { AuthSettings } from './auth-settings.ts'
import { autoCompaction } from './auto-compaction.ts'
import type { AutoCompaction } from './auto-compaction.ts'
import { backupSettingsOf, type BackupSettings } from './backup-settings.ts'
import { corsOriginsOf } from './cors.ts'
import { corruptionCheckSettingsOf, type CorruptionCheckSettings } from './corruption-checks.ts'
import { messageOf, UsageError } from '../base/exit.ts'
import { identify, peerUrlsOf } from '../base/identity.ts'
import type { ClusterIdentity, FirstMember } from '../base/identity.ts'
import { metricsAddresses } from './metrics-addresses.ts'
import { isYes, parseTime } from './options.ts'
import { withRequiredOptions } from './required-options.ts'
import { SettingChecks } from './setting-lines.ts'
import { resolveSigners, signersIn } from './signers.ts'
import type { SigningOptions, SigningSettings } from './signers.ts'
import { slowRequest, slowSync } from './start-settings.ts'
import type { ConsoleMode, StartOptions } from './start-settings.ts'
import { autoTlsOf, clientTls, peerTls } from './tls-settings.ts'
import type { AutoTls, TlsSettings } from './tls-settings.ts'
import { checkPeerTls, mustBeUsed } from './url-security.ts'
import { memoryHere, quotaOf, quotaWarning, storeHeapMax } from '../base/memory.ts'

/** The validated settings that a member starts with. */
export interface ServerConfig {
  readonly name: string
  readonly directory: string
  readonly clientAddresses: readonly Address[]
  /** Addresses that serve everything but gRPC. If there are any, `clientAddresses` serve only gRPC. */
  readonly httpAddresses: readonly Address[]
  /** Addresses that serve only metrics and health endpoints. */
  readonly metricsAddresses: readonly Address[]
  /** The client URLs to advertise, if they differ from the listening addresses. */
  readonly advertisedClientUrls: readonly string[] | undefined
  readonly peerAddress: Address
  /** Further addresses to listen on for peers, with the same scheme. */
  readonly otherPeerAddresses: readonly Address[]
  /** TLS settings for the client and peer ports. Each is undefined if its port has no certificate. */
  readonly tls: { readonly clients: TlsSettings | undefined; readonly peers: TlsSettings | undefined }
  /** The ports that have no certificate file, and create a self-signed certificate. */
  readonly autoTls: AutoTls
  readonly cluster: ClusterIdentity
  readonly self: FirstMember
  /** No setting names this member's peer URL, so `self` has the default one. */
  readonly hasDefaultPeerUrl: boolean
  readonly state: 'new' | 'existing'
  /** If true, the member leaves its cluster and forms a new one with its data. */
  readonly forceNewCluster: boolean
  /** With `forceNewCluster`, the amount to add to the revision. */
  readonly bumpRevision: number | undefined
  /** If true, a cluster whose majority has lost records continues from the best log that is left. */
  readonly acceptRevertedMajority: boolean
  readonly engine: EngineName
  /** Signing keys. Set only for PBFT. */
  readonly signing: SigningSettings | undefined
  /** Set only by `cluster dev`, to make this member violate the protocol. */
  readonly attack?: Attack
  readonly maxLearners: number
  readonly strictAdd: boolean
  readonly heartbeatInterval: number
  readonly electionTimeout: number
  readonly leaderPriority: number
  readonly quotaBytes: number
  /** How much of V8's heap the store may use. Above it, writes are rejected as if the quota were exceeded. */
  readonly storeHeapBytes: number
  /** Undefined if automatic compaction is off. */
  readonly autoCompaction: AutoCompaction | undefined
  readonly snapshotEntries: number
  readonly journalSegmentBytes: number
  readonly maxRequestBytes: number
  readonly maxTxnOps: number
  /** In milliseconds. */
  readonly watchProgressInterval: number
  readonly console: ConsoleMode
  /** The origins whose web pages may use the JSON gateway. `*` stands for all. */
  readonly corsOrigins: readonly string[]
  readonly auth: AuthSettings
  /** Undefined if it depends only on the limit on open files, which may also lower a given value. */
  readonly maxClientConnections: number | undefined
  /** Open calls on one client connection. If it is `Infinity`, only memory limits them. */
  readonly maxConcurrentStreams: number
  /** Requests per second for each user without the root role. Undefined if there is no limit. */
  readonly userRateLimit: number | undefined
  /** Requests that take longer than this many milliseconds are logged. 0 turns this off. */
  readonly slowRequestThreshold: number
  readonly slowSyncThreshold: number
  /** Undefined if this member saves no backups. */
  readonly backups: BackupSettings | undefined
  /** Undefined if this member has no audit log. */
  readonly auditLog: AuditLogSettings | undefined
  readonly corruptionChecks: CorruptionCheckSettings
  /** Warnings that are logged at every start. */
  readonly warnings: readonly string[]
}

/** The values of the limits whose flags are not set. */
export const defaultLimits: Pick<ServerConfig, 'journalSegmentBytes' | 'maxTxnOps' | 'maxConcurrentStreams'> = {
  journalSegmentBytes: defaultMemberOptions.segmentBytes,
  maxTxnOps: txnOperationsMax,
  maxConcurrentStreams: Infinity,
}

/** A shell does not expand `~` in `--data-dir=~/x`. An existing directory with that name stays usable. */
export function checkDataDir(dataDir: string | undefined): void {
  if (dataDir === '') throw new UsageError('--data-dir is empty: expected a directory')
  if (dataDir === undefined || !/^~(?:\/|$)/.test(dataDir) || existsSync(dataDir)) return
  throw new UsageError(`--data-dir ${dataDir} would create a directory named ~: write ${homedir()}${dataDir.slice(1)}`)
}

/**
 * Validates the options and returns the configuration for `startServer`. It opens no port and does not create the data
 * directory. Throws one error that lists every problem with its flag.
 */
export function resolveConfig(given: StartOptions): ServerConfig {
  const options = withRequiredOptions(given)
  const checks = new SettingChecks(options.settingLines)
  const config = checks.run(() => resolved(options, checks))
  const backups = checks.run(() => backupSettingsOf(options, directoryOf(options)))
  const auditLog = checks.run(() => auditLogSettingsOf(options))
  checks.run(() => checkRequestLimits(options))
  const warnings = [...(config?.warnings ?? [])]
  const corruptionChecks = checks.run(() => corruptionCheckSettingsOf(options, warnings))
  const corsOrigins = checks.run(() => corsOriginsOf(options.cors, warnings))
  const { error } = checks
  if (error !== undefined) throw error
  assert(
    config !== undefined && corruptionChecks !== undefined && corsOrigins !== undefined,
    'settings without a fault make a configuration',
  )
  return { ...config, backups, auditLog, corruptionChecks, corsOrigins, warnings }
}

export function peerAddressesOf(config: Pick<ServerConfig, 'peerAddress' | 'otherPeerAddresses'>): Address[] {
  return [config.peerAddress, ...config.otherPeerAddresses]
}

function directoryOf({ dataDir, name }: StartOptions): string {
  return dataDir ?? `synod-data/${name}`
}

/** Returns undefined if `checks` found an error that prevents resolving the rest. */
function resolved(
  options: StartOptions,
  checks: SettingChecks,
): Omit<ServerConfig, 'backups' | 'auditLog' | 'corruptionChecks' | 'corsOrigins'> | undefined {
  const { name } = options
  for (const error of options.unread ?? []) checks.add(error)
  checks.run(() => checkDirectoryAndName(options))
  const election = electionSettings(options, checks)
  const compaction = checks.run(() => autoCompaction(options.autoCompactionMode, options.autoCompactionRetention))
  const warnings: string[] = [...(options.ignored ?? [])]
  const watchProgressInterval = checks.run(() => progressInterval(options.watchProgressNotifyInterval)) ?? 0
  const auth = checks.run(() => authSettingsOf(options))
  const clientSide = checks.run(() => ({ tls: clientTls(options, checks) }))
  const peerSide = checks.run(() => ({ tls: peerTls(options, checks) }))
  const autoTls = autoTlsOf(options, checks, warnings)
  const clients = checks.run(() => resolveClients(options, warnings))
  const peers = checks.run(() => resolvePeers(options, peerSide, warnings, checks))
  if (
    auth === undefined ||
    clientSide === undefined ||
    peerSide === undefined ||
    clients === undefined ||
    peers === undefined
  )
    return undefined
  const tls = { clients: clientSide.tls, peers: peerSide.tls }
  const { clientAddresses, httpAddresses, advertisedClientUrls } = clients
  const { cluster, self } = peers
  checks.run(() => mustFitContact(self, advertisedClientUrls ?? clientAddresses.map(({ url }) => url)))
  checks.run(() => mustDiffer(clientAddresses, peerAddressesOf(peers)))
  const memory = memoryHere()
  const quotaBytes = quotaOf(options.quotaBackendBytes, memory)
  checks.run(() => mustFitBudget(quotaBytes, options.engine))
  const tooLarge = quotaWarning(quotaBytes, memory)
  if (tooLarge !== undefined) warnings.push(tooLarge)
  const others = [...clientAddresses, ...httpAddresses, ...peerAddressesOf(peers)]
  const hasCertificate = (tls.clients ?? autoTls.clients) !== undefined
  const metricsTold = metricsAddresses(options.listenMetricsUrls, hasCertificate, others, warnings)
  const forClients = [...clientAddresses, ...httpAddresses, ...metricsTold]
  if (autoTls.clients === undefined) checks.run(() => mustBeUsed(tls.clients, forClients, '--listen-client-urls'))
  return {
    name,
    directory: directoryOf(options),
    clientAddresses,
    httpAddresses,
    metricsAddresses: metricsTold,
    advertisedClientUrls,
    ...peers,
    tls,
    autoTls,
    state: options.initialClusterState,
    forceNewCluster: isYes(options.forceNewCluster),
    bumpRevision: options.bumpRevision,
    engine: options.engine,
    signing: checks.run(() => resolveSigning(options, cluster)),
    maxLearners: options.maxLearners ?? 1,
    strictAdd: isYes(options.strictAdd),
    ...election,
    quotaBytes,
    storeHeapBytes: storeHeapMax(memory),
    autoCompaction: compaction,
    snapshotEntries: options.snapshotCount,
    journalSegmentBytes: options.journalSegmentBytes ?? defaultLimits.journalSegmentBytes,
    ...servingSettings(options),
    watchProgressInterval,
    auth,
    warnings,
  }
}

function servingSettings(
  options: StartOptions,
): Pick<
  ServerConfig,
  | 'maxRequestBytes'
  | 'maxTxnOps'
  | 'console'
  | 'maxClientConnections'
  | 'maxConcurrentStreams'
  | 'userRateLimit'
  | 'slowRequestThreshold'
  | 'slowSyncThreshold'
> {
  return {
    maxRequestBytes: options.maxRequestBytes,
    maxTxnOps: options.maxTxnOps ?? defaultLimits.maxTxnOps,
    console: options.console ?? 'read',
    maxClientConnections: options.maxClientConnections,
    maxConcurrentStreams:
      options.maxConcurrentStreams === 0
        ? Infinity
        : (options.maxConcurrentStreams ?? defaultLimits.maxConcurrentStreams),
    userRateLimit: options.userRateLimit === 0 ? undefined : options.userRateLimit,
    slowRequestThreshold: options.slowRequestThreshold ?? slowRequest,
    slowSyncThreshold: options.slowSyncThreshold ?? slowSync,
  }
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

function electionSettings(
  options: StartOptions,
  checks: SettingChecks,
): Pick<ServerConfig, 'heartbeatInterval' | 'electionTimeout' | 'leaderPriority' | 'acceptRevertedMajority'> {
  const { heartbeatInterval, electionTimeout, leaderPriority = 0 } = options
  checks.run(() => checkTimes(options))
  checks.run(() => checkLeaderPriority(options))
  checks.run(() => checkRevertedMajority(options))
  const acceptRevertedMajority = isYes(options.acceptRevertedMajority)
  return { heartbeatInterval, electionTimeout, leaderPriority, acceptRevertedMajority }
}

function checkRevertedMajority({ acceptRevertedMajority, engine }: StartOptions): void {
  if (!isYes(acceptRevertedMajority) || !faultModels[engine].isByzantine) return
  throw new UsageError(
    `--accept-reverted-majority cannot be used with --engine ${engine}, which cannot trust a member's claim to the best log: remove the setting, and see docs/operate/disaster-recovery.md`,
  )
}

function checkLeaderPriority({ leaderPriority = 0, engine }: StartOptions): void {
  if (leaderPriority === 0 || !faultModels[engine].isByzantine) return
  throw new UsageError(
    `--leader-priority cannot be used with --engine ${engine}, which rotates leadership so that a faulty member cannot claim it: remove the setting`,
  )
}

function checkTimes({ electionTimeout, heartbeatInterval }: StartOptions): void {
  if (electionTimeout >= 5 * heartbeatInterval) return
  throw new UsageError(
    `--election-timeout ${electionTimeout} must be at least 5 times --heartbeat-interval ${heartbeatInterval}: ` +
      `otherwise a single late heartbeat can trigger an election`,
  )
}

/** Checks the settings of an engine whose members sign their messages. Their links must be authenticated too. */
function resolveSigning(options: StartOptions, cluster: ClusterIdentity): SigningSettings | undefined {
  const { engine, signingKeyFile, signersFile, insecurePeers } = options
  const { isByzantine, initialMembers } = faultModels[engine]
  if (!isByzantine) {
    if (signingKeyFile === undefined && signersFile === undefined) return undefined
    throw new UsageError('--signing-key-file and --signers-file are only for --engine pbft: remove them')
  }
  const { length } = cluster.members
  const { min, max } = initialMembers
  // A cluster that was forced from one member grows back one member at a time.
  const least = options.initialClusterState === 'existing' || isYes(options.forceNewCluster) ? 1 : min
  if (length < least || length > max)
    throw new UsageError(
      `--engine ${engine} needs ${min} to ${max} members, but --initial-cluster names ${length}. Four members tolerate one Byzantine fault, and seven tolerate two`,
    )
  if (isYes(insecurePeers))
    throw new UsageError(
      '--insecure-peers cannot be used with --engine pbft, which needs authenticated peer connections',
    )
  return resolveSigners(options, cluster)
}

/** A plain number is in nanoseconds, as in etcd's configuration files. */
export function progressInterval(text: string = '10m'): number {
  const flag = `--watch-progress-notify-interval ${text}`
  try {
    const interval = /^\d+$/.test(text) ? Number(text) / 1e6 : parseTime(text)
    if (interval >= 1) return interval
  } catch (error) {
    throw new UsageError(`${flag}: ${messageOf(error)}`)
  }
  throw new UsageError(`${flag}: at least 1ms is expected`)
}

function mustDiffer(clientAddresses: readonly Address[], peerAddresses: readonly Address[]): void {
  const taken = clientAddresses.find(({ port }) => port !== 0 && peerAddresses.some((peer) => peer.port === port))
  if (taken === undefined) return
  throw new UsageError(
    `--listen-client-urls and --listen-peer-urls are both on port ${taken.port}: use different ports`,
  )
}

/** Checks a member's name, which is used in `--initial-cluster` and, with a suffix, as a file name. */
export function checkName(name: string, flag: string): void {
  if (/^[^\s=,/\\]{1,200}$/.test(name) && !name.startsWith('.')) return
  throw new UsageError(
    `${flag}: ${JSON.stringify(name)}: expected 1 to 200 characters without spaces, =, commas or slashes, not beginning with a dot`,
  )
}

/** Checks an address to which the other members connect. */
export function checkReachable(address: Address, flag: string): void {
  if (address.port !== 0 && !isWildcard(address)) return
  throw new UsageError(`${flag}: ${address.url}: expected an address and port that the other members can connect to`)
}

/** Checks the length of the metadata that the member publishes, which includes its disk ID. */
function mustFitContact(self: FirstMember, clientUrls: readonly string[]): void {
  const { length } = writeContact({ name: self.name, peerUrls: peerUrlsOf(self), clientUrls, disk: '0'.repeat(64) })
  if (length <= contactLengthMax) return
  throw new UsageError(
    `--advertise-client-urls: this member's metadata would have ${length} characters, but the limit is ` +
      `${contactLengthMax}: use fewer or shorter URLs`,
  )
}

function mustFitBudget(quotaBytes: number, engine: EngineName): void {
  const { storeBytes } = budgetLimits
  if (!faultModels[engine].isByzantine || quotaBytes <= storeBytes) return
  throw new UsageError(
    `--quota-backend-bytes ${quotaBytes}: with --engine ${engine} the store has at most ${storeBytes} bytes, so that no Byzantine ` +
      'member can fill the memory of the others: omit the flag, or use a smaller value',
  )
}

/** In Byzantine mode, every member enforces fixed limits on the requests of the others. */
function checkRequestLimits({ engine, maxRequestBytes, maxTxnOps = 0 }: StartOptions): void {
  if (!faultModels[engine].isByzantine) return
  const limits = [
    ['--max-request-bytes', maxRequestBytes, 12 * 1024 * 1024],
    ['--max-txn-ops', maxTxnOps, txnOperationsMax],
  ] as const
  for (const [flag, value, most] of limits)
    if (value > most) throw new UsageError(`${flag} ${value}: with --engine ${engine}, the limit is at most ${most}`)
}

/** etcd serves both schemes on one port. A firewall then cannot keep out the plaintext clients, which skip mTLS. */
function mustHaveOneScheme(addresses: readonly Address[], flag: string): void {
  const both = addresses.find(
    ({ host, port, secure }) =>
      secure && port !== 0 && addresses.some((one) => !one.secure && one.host === host && one.port === port),
  )
  if (both === undefined) return
  throw new UsageError(`${flag}: port ${both.port} cannot serve both TLS and plaintext: use another port for one`)
}

/** Plaintext beyond loopback must be asked for with `http://`. */
function clientListeners(text: string, flag: string, warnings: string[]): readonly Address[] {
  const addresses = parseClientAddresses(text, flag)
  mustHaveOneScheme(addresses, flag)
  for (const address of addresses) {
    if (address.secure || isLoopback(address)) continue
    if (!address.explicit) {
      throw new UsageError(
        `${flag}: ${address.host}:${address.port} can be reached from other machines: write ` +
          `${address.url.replace('http:', 'https:')}, with --cert-file and --key-file, or ${address.url} if plaintext is what you want`,
      )
    }
    warnings.push(
      `clients connect to ${address.url} in plaintext: any client that reaches it can read and change everything`,
    )
  }
  return addresses
}

function resolveClients(
  options: StartOptions,
  warnings: string[],
): Pick<ServerConfig, 'clientAddresses' | 'httpAddresses' | 'advertisedClientUrls'> {
  const { listenClientUrls, listenClientHttpUrls: httpUrls } = options
  const clientAddresses = clientListeners(listenClientUrls, '--listen-client-urls', warnings)
  const httpAddresses = httpUrls === undefined ? [] : clientListeners(httpUrls, '--listen-client-http-urls', warnings)
  const shared = httpAddresses.find(({ url, port }) => port !== 0 && clientAddresses.some((one) => one.url === url))
  if (shared !== undefined)
    throw new UsageError(`--listen-client-http-urls: ${shared.url} is also in --listen-client-urls: use another port`)
  if (options.advertiseClientUrls !== undefined) {
    const advertised = parseClientAddresses(options.advertiseClientUrls, '--advertise-client-urls')
    const unserved = advertised.find(({ secure }) => !clientAddresses.some((address) => address.secure === secure))
    if (unserved !== undefined) {
      const served = unserved.secure ? 'plaintext' : 'TLS'
      warnings.push(`--advertise-client-urls has ${unserved.url}, but --listen-client-urls accepts only ${served}`)
    }
    return { clientAddresses, httpAddresses, advertisedClientUrls: advertised.map(({ url }) => url) }
  }
  const wildcard = clientAddresses.find(isWildcard)
  if (wildcard !== undefined) {
    throw new UsageError(
      `--listen-client-urls ${wildcard.url} listens on all addresses: set --advertise-client-urls to the one that clients should use`,
    )
  }
  return { clientAddresses, httpAddresses, advertisedClientUrls: undefined }
}

function resolvePeers(
  options: StartOptions,
  side: { readonly tls: TlsSettings | undefined } | undefined,
  warnings: string[],
  checks: SettingChecks,
): Pick<ServerConfig, 'peerAddress' | 'otherPeerAddresses' | 'cluster' | 'self' | 'hasDefaultPeerUrl'> {
  const { cluster, self, advertised } = resolveInitialMembers(options)
  checks.run(() => mustAgree(advertised, self))
  const listening = peerAddressesIn(options.listenPeerUrls ?? peerUrlsOf(self).join(), '--listen-peer-urls')
  if (side !== undefined) checks.run(() => checkPeerTls(options, side.tls, listening, cluster, self, warnings))
  const [peerAddress, ...otherPeerAddresses] = listening
  const hasDefaultPeerUrl = advertised === undefined && options.initialCluster === undefined
  return { peerAddress, otherPeerAddresses, cluster, self, hasDefaultPeerUrl }
}

/** The settings that determine the initial members, and which of them this one is. */
export type InitialMemberOptions = Pick<
  StartOptions,
  'name' | 'initialCluster' | 'initialClusterToken' | 'initialAdvertisePeerUrls' | 'engine'
> &
  Pick<SigningOptions, 'signersFile'>

function resolveInitialMembers(
  options: InitialMemberOptions,
): Pick<ServerConfig, 'cluster' | 'self'> & { readonly advertised: PeerAddresses | undefined } {
  const { name, initialCluster } = options
  const advertised =
    options.initialAdvertisePeerUrls === undefined
      ? undefined
      : peerAddressesIn(options.initialAdvertisePeerUrls, '--initial-advertise-peer-urls')
  const members =
    initialCluster === undefined
      ? [initialMember(name, advertised ?? [parseAddress('http://127.0.0.1:2380', '')])]
      : parseInitialCluster(initialCluster)
  const { engine, signersFile } = options
  const signers = faultModels[engine].isByzantine && signersFile !== undefined ? signersIn(signersFile) : undefined
  const cluster = identify(members, options.initialClusterToken, engine, signers)
  const self = cluster.members.find((member) => member.name === name)
  if (self === undefined) {
    throw new UsageError(
      `--initial-cluster does not contain --name ${name}: it names ${members.map((member) => member.name).join(', ')}`,
    )
  }
  return { cluster, self, advertised }
}

/** Validates and resolves the member's identity without starting it. */
export function resolveInitialMember(options: InitialMemberOptions): Pick<ServerConfig, 'cluster' | 'self'> {
  checkName(options.name, '--name')
  const { cluster, self, advertised } = resolveInitialMembers(options)
  mustAgree(advertised, self)
  return { cluster, self }
}

function mustAgree(advertised: PeerAddresses | undefined, self: FirstMember): void {
  const listed = peerUrlsOf(self)
  // A name that was repeated by mistake must not leave the cluster with fewer members.
  if (advertised === undefined && listed.length > 1) {
    throw new UsageError(
      `--initial-cluster: ${self.name} appears twice: if it has several peer URLs, also list them in --initial-advertise-peer-urls`,
    )
  }
  const told = advertised
    ?.map(({ url }) => url)
    .toSorted()
    .join()
  if (told === undefined || told === listed.join()) return
  const pairs = listed.map((url) => `${self.name}=${url}`).join()
  throw new UsageError(
    `--initial-advertise-peer-urls is ${told}, but --initial-cluster says ${pairs}: they must be equal`,
  )
}

type PeerAddresses = readonly [Address, ...Address[]]
type InitialMember = Omit<FirstMember, 'id' | 'node'>

function peerAddressesIn(text: string, flag: string): PeerAddresses {
  const [first, ...others] = parseAddresses(text, flag)
  assert(first !== undefined, 'a list has at least one address')
  mustBeDistinct([first, ...others], flag)
  if (others.every(({ secure }) => secure === first.secure)) return [first, ...others]
  throw new UsageError(`${flag}: ${text}: the peer URLs of one member must use the same scheme`)
}

function mustBeDistinct(addresses: readonly Pick<Address, 'url'>[], flag: string): void {
  const repeated = addresses.find(({ url }, i) => addresses.findIndex((one) => one.url === url) < i)
  if (repeated !== undefined) throw new UsageError(`${flag}: ${repeated.url} appears twice`)
}

/** Sorts the URLs, so that members which list them in different orders compute the same IDs and membership. */
function initialMember(name: string, addresses: PeerAddresses): InitialMember {
  const [peerUrl = '', ...otherPeerUrls] = addresses.map(({ url }) => url).toSorted()
  return otherPeerUrls.length === 0 ? { name, peerUrl } : { name, peerUrl, otherPeerUrls }
}

function parseInitialCluster(text: string): InitialMember[] {
  const pairs = text.split(',').map((part) => {
    const at = part.indexOf('=')
    if (at <= 0 || part.slice(at + 1).trim() === '')
      throw new UsageError(
        `--initial-cluster: ${JSON.stringify(part)}: expected name=http://host:port or name=https://host:port, separated by commas`,
      )
    const address = parseAddress(part.slice(at + 1).trim(), '--initial-cluster')
    checkReachable(address, '--initial-cluster')
    return { name: part.slice(0, at).trim(), url: address.url }
  })
  mustBeDistinct(pairs, '--initial-cluster')
  return [...new Set(pairs.map(({ name }) => name))].map((name) => {
    const urls = pairs.flatMap((pair) => (pair.name === name ? pair.url : []))
    return initialMember(name, peerAddressesIn(urls.join(), '--initial-cluster'))
  })
}
