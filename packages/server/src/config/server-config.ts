import type { Attack } from 'synod/internal/lab/pbft'
import type { ClusterIdentity, FirstMember } from '../base/identity.ts'
import type { Address } from './addresses.ts'
import type { AuditLogSettings } from './audit-settings.ts'
import type { AuthSettings } from './auth-settings.ts'
import type { AutoCompaction } from './auto-compaction.ts'
import type { BackupSettings } from './backup-settings.ts'
import type { CorruptionCheckSettings } from './corruption-checks.ts'
import type { SigningSettings } from './signers.ts'
import type { StartValues } from './start-settings.ts'
import type { AutoTls, TlsSettings } from './tls/tls-settings.ts'

/**
 * The settings that need no conversion. Each is copied to `ServerConfig` from the flag of the same name, such as
 * `maxLearners` from `--max-learners`. See `synod start --help` for their meanings and units.
 */
const copiedSettings = [
  'name',
  'engine',
  'bumpRevision',
  'maxLearners',
  'heartbeatInterval',
  'electionTimeout',
  'leaderPriority',
  'journalSegmentBytes',
  'maxRequestBytes',
  'maxTxnOps',
  'maxClientConnections',
  'console',
  'slowRequestThreshold',
  'slowSyncThreshold',
] as const

type CopiedSettings = { readonly [Name in (typeof copiedSettings)[number]]: StartValues[Name] }

/** The validated settings that a member starts with. Get them from `resolveConfig`. */
export interface ServerConfig extends CopiedSettings {
  /** The data directory. */
  readonly directory: string
  readonly clientAddresses: readonly Address[]
  /** Addresses that serve everything but gRPC. If there are any, `clientAddresses` serve only gRPC. */
  readonly httpAddresses: readonly Address[]
  /** Addresses that serve only metrics and health endpoints. */
  readonly metricsAddresses: readonly Address[]
  /** The client URLs to advertise, if they differ from the listening addresses. */
  readonly advertisedClientUrls: readonly string[] | undefined
  /** The first address to listen on for the other members. */
  readonly peerAddress: Address
  /** Further addresses to listen on for peers, with the same scheme. */
  readonly otherPeerAddresses: readonly Address[]
  /** TLS settings for the client and peer ports. Each is undefined if its port has no certificate. */
  readonly tls: { readonly clients: TlsSettings | undefined; readonly peers: TlsSettings | undefined }
  /** The ports that have no certificate file, and create a self-signed certificate. */
  readonly autoTls: AutoTls
  /** The cluster's ID and its initial members, derived from the flags. */
  readonly cluster: ClusterIdentity
  /** This member's entry in `cluster.members`. */
  readonly self: FirstMember
  /** No setting names this member's peer URL, so `self` has the default one. */
  readonly hasDefaultPeerUrl: boolean
  /** `--initial-cluster-state`: whether this is an initial member, or was added to a running cluster. */
  readonly state: 'new' | 'existing'
  /** If true, the member needs a current `--create` to begin a new, empty cluster, and has none. */
  readonly lacksConsent?: boolean
  /** If true, the member leaves its cluster and forms a new one with its data. */
  readonly forceNewCluster: boolean
  /**
   * If true, and most members have lost recent writes because their disks were put back to an earlier state, the
   * cluster continues from the most complete log that is left.
   */
  readonly acceptRevertedMajority: boolean
  /** If set, `acceptRevertedMajority` applies only to the restore with this name, and waits for every voter. */
  readonly restoreName?: string | undefined
  /** Signing keys. Set only for PBFT. */
  readonly signing: SigningSettings | undefined
  /** Set only by `cluster dev`, to make this member violate the protocol. */
  readonly attack?: Attack
  /** If true, an etcd client's request to add a voter gets its response only once the new member votes. */
  readonly strictAdd: boolean
  /** The size of the store above which writes are rejected. */
  readonly quotaBytes: number
  /** How much of V8's heap the store may use. Above it, writes are rejected as if the quota were exceeded. */
  readonly storeHeapBytes: number
  /** Undefined if automatic compaction is off. */
  readonly autoCompaction: AutoCompaction | undefined
  /** The number of log entries between snapshots. */
  readonly snapshotEntries: number
  /**
   * How many entries before a snapshot stay in the log, for lagging followers. Set only by the simulation.
   *
   * @internal
   */
  readonly keptEntries?: number
  /** The time between progress notifications on an idle watch, in milliseconds. */
  readonly watchProgressInterval: number
  /** The origins whose web pages may use the JSON gateway. `*` stands for all. */
  readonly corsOrigins: readonly string[]
  readonly auth: AuthSettings
  /** The most calls that may be open on one client connection. If it is `Infinity`, only memory limits them. */
  readonly maxConcurrentStreams: number
  /** Requests per second for each user without the root role. Undefined if there is no limit. */
  readonly userRateLimit: number | undefined
  /** Undefined if this member saves no backups. */
  readonly backups: BackupSettings | undefined
  /** Undefined if this member has no audit log. */
  readonly auditLog: AuditLogSettings | undefined
  readonly corruptionChecks: CorruptionCheckSettings
  /** Warnings that are logged at every start. */
  readonly warnings: readonly string[]
}

export function copiedSettingsOf(values: StartValues): CopiedSettings {
  const entries = copiedSettings.map((name) => [name, values[name]])
  return Object.fromEntries(entries) as CopiedSettings
}

export function peerAddressesOf(config: Pick<ServerConfig, 'peerAddress' | 'otherPeerAddresses'>): Address[] {
  return [config.peerAddress, ...config.otherPeerAddresses]
}
