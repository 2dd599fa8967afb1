import { defaultEngine, engineNames } from 'synod/internal/assembly/names'
import { auditLogSettings } from './audit-settings.ts'
import { authSettings } from './auth-settings.ts'
import { compactionSettings } from './auto-compaction.ts'
import { backupSettings } from './backup-settings.ts'
import { corsSettings } from './cors.ts'
import { corruptionCheckSettings } from './corruption-checks.ts'
import { loggingSettings } from './log-settings.ts'
import { integerIn } from './options.ts'
import type { Setting } from './options.ts'
import { parseConsent } from './restore-consent.ts'
import type { SettingLines } from './setting-lines.ts'
import { settingTable, withDefaults, type MergedValues } from './setting-table.ts'
import { signingSettings } from './signers.ts'
import { tlsSettings } from './tls/tls-settings.ts'

// The settings of `synod start`. They have etcd's names where the meaning is the same.
//
// Each row of a table declares one flag. `argument` names the flag's value in the help, and a flag without one is a
// boolean. `fallback` is the default. `settingTable` returns the rows unchanged, and only derives a typed field from
// each, such as `maxLearners: number` from `--max-learners`. Settings that need their own checks, such as those for
// TLS, are declared in the files with those checks. `groups`, near the end, puts all tables together.

/** Parses the value of `--bump-revision`. */
export const parseRevisionBump: (text: string) => number = integerIn(0, 1_000_000_000_000)

/**
 * What a restore or a forced start adds to the revision, so that the revisions of the lost writes are not used again.
 * It is a constant, because all members that are restored from one file must get the same state.
 */
export const defaultRevisionBump = 1_000_000_000

const defaultSnapshotCount = 100_000

export const defaultClusterToken = 'synod-cluster'

const mebibyte = 1024 * 1024
const gibibyte = 1024 * mebibyte

const memberSettings = settingTable([
  {
    flag: '--name',
    argument: 'name',
    fallback: 'default',
    description: 'Name of this member, as it appears in --initial-cluster',
  },
  {
    flag: '--data-dir',
    argument: 'directory',
    description: "Directory for this member's data (default: ./synod-data/<name>)",
  },
  {
    flag: '--config-file',
    argument: 'file',
    description:
      'YAML or JSON file whose keys are the flag names without the leading dashes. Flags and environment variables override it',
  },
])

const addressSettings = settingTable([
  {
    flag: '--listen-client-urls',
    argument: 'urls',
    fallback: 'http://127.0.0.1:2379',
    description:
      'Comma-separated URLs to listen on for clients. unix://PATH is a Unix domain socket, and unixs://PATH one with TLS',
  },
  {
    flag: '--listen-client-http-urls',
    argument: 'urls',
    description:
      'Comma-separated URLs for the JSON gateway, the console, metrics and health endpoints. If this is set, --listen-client-urls serves only gRPC',
  },
  {
    flag: '--advertise-client-urls',
    argument: 'urls',
    description:
      'Client URLs to advertise to the cluster and its clients (default: --listen-client-urls, without its sockets if it has other URLs)',
  },
  {
    flag: '--listen-peer-urls',
    argument: 'urls',
    description: 'Comma-separated URLs to listen on for other members (default: the advertised peer URLs)',
  },
  {
    flag: '--initial-advertise-peer-urls',
    argument: 'urls',
    description:
      "Comma-separated peer URLs to advertise to other members (default: this member's URL in --initial-cluster, or http://127.0.0.1:2380)",
  },
  {
    flag: '--listen-metrics-urls',
    argument: 'urls',
    description: 'Additional URLs that serve only /metrics and the health endpoints',
  },
])

const clusterSettings = settingTable([
  {
    flag: '--initial-cluster',
    argument: 'list',
    description:
      'All initial members, as comma-separated name=URL pairs with their peer URLs. Repeat a name for each of its URLs. Must be the same on each of them (default: this member alone)',
  },
  {
    flag: '--initial-cluster-token',
    argument: 'text',
    fallback: defaultClusterToken,
    description:
      'Text that makes the cluster ID unique. Use a different token for each cluster, so that their members reject each other',
  },
  {
    flag: '--initial-cluster-state',
    argument: 'state',
    fallback: 'new',
    choices: ['new', 'existing'],
    description:
      'Use existing for a member that was added to a running cluster. It then gets its identity from its data directory or from its peers',
  },
  {
    flag: '--create',
    argument: 'date',
    description:
      "Today's date, as YYYY-MM-DD: the consent to begin a new, empty cluster. It expires after a day, so it may stay set. Not needed without TLS if all addresses are on loopback",
  },
  {
    flag: '--force-new-cluster',
    description:
      "Disaster recovery: make this member the only member of a new cluster, with the data in its directory. Use it only if the old cluster's quorum is permanently lost",
  },
  {
    flag: '--bump-revision',
    argument: 'count',
    parse: parseRevisionBump,
    description: `With --force-new-cluster: increase the revision by this amount, and mark older revisions as compacted. 0 keeps the revisions and their history (default: ${defaultRevisionBump})`,
  },
  {
    flag: '--accept-reverted-majority',
    argument: 'name',
    mayOmitArgument: true,
    parse: parseConsent,
    description:
      'After the volumes were restored from snapshots, give every voter the same new name, such as 2027-01-01. They wait for each other, continue from the best log that is left at a higher revision, and lose any later writes. A name works only once. Without a name, members accept every such loss that they notice, but wait only ten election timeouts for a missing voter',
  },
  {
    flag: '--max-learners',
    argument: 'count',
    fallback: 1,
    parse: integerIn(0, 100),
    description: 'Maximum number of learners. New voters that are still catching up do not count',
  },
  {
    flag: '--strict-add',
    description:
      "Respond to an etcd client's request to add a voter only once the new member votes, instead of when it starts to join",
  },
])

const engineSettings = settingTable([
  {
    flag: '--engine',
    argument: 'name',
    fallback: defaultEngine,
    choices: engineNames,
    description:
      'Consensus protocol. Must be the same on all members, and cannot be changed for an existing data directory. pbft tolerates Byzantine faults',
  },
])

const electionSettings = settingTable([
  {
    flag: '--heartbeat-interval',
    argument: 'ms',
    fallback: 100,
    parse: integerIn(1, 10_000),
    description:
      "Time between the leader's heartbeats. Use about one round-trip time between members if they are far apart",
  },
  {
    flag: '--election-timeout',
    argument: 'ms',
    fallback: 1000,
    parse: integerIn(10, 50_000),
    description:
      'How long a follower waits without hearing from the leader before it starts an election. Must be at least 5 heartbeat intervals. Raise it if the leader changes although no member has failed (CPU starvation, stalling disks, long distances). Lower it for faster failover if disks and network are consistently fast',
  },
  {
    flag: '--leader-priority',
    argument: 'number',
    fallback: 0,
    parse: integerIn(0, 1000),
    description:
      'Leadership moves to the voter with the highest priority that has caught up and stayed healthy. Raise it on members that are close to each other and to the clients. Any voter can still be elected. Not allowed with pbft',
  },
])

const quotaSettings = settingTable([
  {
    flag: '--quota-backend-bytes',
    argument: 'bytes',
    fallback: 0,
    parse: integerIn(-1, 1024 * gibibyte),
    description:
      "Maximum size of the store, including all revisions. Above it, writes are rejected until a compaction frees space. 0 means 2 GiB or a third of the machine's memory, whichever is less. -1 means a third of the memory",
  },
])

const journalSettings = settingTable([
  {
    flag: '--snapshot-count',
    argument: 'entries',
    fallback: defaultSnapshotCount,
    // As in etcd, 0 stands for the default.
    parse: (text: string) => integerIn(0, 1_000_000_000)(text) || defaultSnapshotCount,
    description: 'Number of log entries between snapshots. Each snapshot lets the member truncate its journal',
  },
  {
    flag: '--journal-segment-bytes',
    argument: 'bytes',
    fallback: 16 * mebibyte,
    parse: integerIn(mebibyte, gibibyte),
    description: 'Size of each journal file. A member writes and reads whole files when it starts',
  },
])

const clientSettings = settingTable([
  {
    flag: '--max-request-bytes',
    argument: 'bytes',
    fallback: 1.5 * mebibyte,
    parse: integerIn(1024, 32 * mebibyte),
    description:
      'Maximum size of a request to this member, up to 32 MiB, or 12 MiB with --engine pbft. Members may have different limits',
  },
  {
    flag: '--max-txn-ops',
    argument: 'count',
    fallback: 128,
    parse: integerIn(1, 1_000_000),
    description:
      'Maximum number of operations in a transaction sent to this member, up to 128 with --engine pbft. Members may have different limits. Other requests wait while a long transaction is applied',
  },
  {
    flag: '--max-client-connections',
    argument: 'count',
    parse: integerIn(1, 1_000_000),
    description:
      'Maximum number of client connections. The limit on open files (ulimit -n) may lower it (default: 16384)',
  },
  {
    flag: '--max-concurrent-streams',
    argument: 'count',
    parse: integerIn(0, 2 ** 32 - 1),
    description:
      'Maximum number of open calls on one client connection. 0 means that only memory limits them (default: 0)',
  },
  {
    flag: '--user-rate-limit',
    argument: 'count',
    parse: integerIn(0, 1_000_000_000),
    description:
      'Maximum number of requests per second that this member accepts from each authenticated user without the root role. Each 64 KiB of a response counts as one more. 0 means no limit (default: 0)',
  },
  {
    flag: '--watch-progress-notify-interval',
    argument: 'time',
    fallback: '10m',
    description: 'Time between progress notifications on an idle watch that has requested them',
  },
])

const consoleSettings = settingTable([
  {
    flag: '--console',
    argument: 'mode',
    fallback: 'read',
    choices: ['read', 'write', 'off'],
    description:
      'Mode of the web console at /console/. With write, users can change and delete keys there, within their permissions',
  },
])

const insecurePeerSettings = settingTable([
  {
    flag: '--insecure-peers',
    description:
      'Allow peer connections from other machines without TLS, or with --peer-auto-tls. Any process that can reach the peer port can then take control of the cluster',
  },
])

/** The settings of `synod start`, by their heading in the help. */
const groups = {
  Member: [memberSettings],
  Addresses: [addressSettings],
  Cluster: [clusterSettings],
  Consensus: [engineSettings, signingSettings, electionSettings],
  Storage: [quotaSettings, compactionSettings, journalSettings, corruptionCheckSettings],
  Backups: [backupSettings],
  Clients: [clientSettings, corsSettings, consoleSettings],
  Authentication: [authSettings],
  'Audit log': [auditLogSettings],
  TLS: [tlsSettings, insecurePeerSettings],
  Logging: [loggingSettings],
} as const

/** Like `groups`, with each heading's tables joined into one list. */
export const startSettingGroups: Readonly<Record<string, readonly Setting[]>> = Object.fromEntries(
  Object.entries(groups).map(([heading, tables]) => [heading, tables.flat()]),
)

export const startSettings: readonly Setting[] = Object.values(startSettingGroups).flat()

/** The settings that `synod cluster dev`, which runs a local cluster, can pass to all of its members alike. */
export const sharedSettings: readonly Setting[] = startSettings.filter(({ flag }) =>
  [
    '--engine',
    '--heartbeat-interval',
    '--election-timeout',
    '--quota-backend-bytes',
    '--auto-compaction-mode',
    '--auto-compaction-retention',
    '--snapshot-count',
    '--journal-segment-bytes',
    '--corrupt-check-time',
    '--max-learners',
    '--max-request-bytes',
    '--max-txn-ops',
    '--watch-progress-notify-interval',
    '--max-client-connections',
    '--max-concurrent-streams',
    '--user-rate-limit',
    '--console',
    '--cors',
    '--auth-token',
    '--auth-token-ttl',
    '--bcrypt-cost',
    '--slow-request-threshold',
    '--slow-sync-threshold',
    '--log-level',
  ].includes(flag),
)

/** Any one of the tables in `groups`. */
type AnyTable = (typeof groups)[keyof typeof groups][number]

/** All settings of `synod start`, with each flag's name in camelCase, and with the defaults filled in. */
export type StartValues = MergedValues<AnyTable>

export const startDefaults: StartValues = withDefaults(startSettings, {})

/**
 * Most fields of `StartOptions` are optional. These must stay required, because programs that were written for released
 * versions read them without checking for undefined.
 */
type RequiredOption =
  | 'name'
  | 'listenClientUrls'
  | 'initialClusterToken'
  | 'initialClusterState'
  | 'engine'
  | 'heartbeatInterval'
  | 'electionTimeout'
  | 'quotaBackendBytes'
  | 'snapshotCount'
  | 'maxRequestBytes'
  | 'logLevel'
  | 'logFormat'

/**
 * The settings of `synod start`, with each flag's name in camelCase. Values have the same meaning and unit as the
 * flags; see docs/reference/configuration.md.
 */
export interface StartOptions extends Partial<Omit<StartValues, RequiredOption>>, Pick<StartValues, RequiredOption> {
  /** etcd's `--wal-dir`, which only an import of etcd's data reads. It is `true` if the flag has no value. */
  readonly walDir?: string | true
  /** A warning for each of etcd's settings that was given, but has no effect in Synod. */
  readonly ignored?: readonly string[]
  /** An error for each `ETCD_*` variable that Synod does not read, and that would be unsafe to ignore. */
  readonly unread?: readonly string[]
  /** The line of the configuration file that sets each flag, for error messages. */
  readonly settingLines?: SettingLines
}
