/**
 * The metrics of `Replicated.prometheusMetrics`. Each has a name, a help text, and a function that reads its value when
 * the metrics are requested.
 *
 * @module
 */
import type { Histogram } from '../../core/index.ts'
import { systemLimits } from '../../machine/system/limits.ts'
import { isHealthy, type ClusterHealth } from '../../member/index.ts'
import { nameOf } from '../base/names.ts'
import type { Replica } from '../replica.ts'
import type { Volume } from '../../runtime/index.ts'
import { exposition, type Metric } from './prometheus.ts'

/** The figures that come from files and certificates. A simulated member has none. */
export interface ProcessFigures {
  readonly counters: { readonly journalSync: Histogram; readonly journalBytes: number }
  /** Returns when the member's certificate expires, in milliseconds since 1970. Returns undefined without TLS. */
  readonly certificateExpiry: () => number | undefined
  /** Returns the size of a file in the data directory, or undefined if it does not exist. */
  sizeOf(file: string): number | undefined
  /** Returns undefined if the data directory's volume reports no size. */
  readonly volume?: () => Volume | undefined
}

/** What a metric can read its value from. */
interface Sources {
  readonly replica: Replica
  /** The replicated state, as far as this member has applied the log. */
  readonly state: Replica['machine']['state']
  /** The health of all members, as this member sees it. */
  readonly health: ClusterHealth
  readonly figures: ProcessFigures | undefined
}

/**
 * Defines a metric. If `read` returns undefined, the metric is omitted. If it returns a map, each entry becomes a
 * sample, and the entry's key becomes the value of the label that `label` names.
 */
type DefineMetric = (name: string, help: string, read: Metric<Sources>['read'], label?: string) => Metric<Sources>

function ofType(type: Metric<Sources>['type']): DefineMetric {
  return (name, help, read, label) => ({ name: `synod_replicate_${name}`, type, help, read, label })
}

const gauge = ofType('gauge')
const counter = ofType('counter')
const histogram = ofType('histogram')

/** The help texts also appear in docs/reference/metrics.md. */
export const replicateMetrics: readonly Metric<Sources>[] = [
  gauge('ready', '1 if this member has caught up and reaches a quorum.', ({ replica }) => replica.events.isReady),
  gauge('is_leader', '1 if this member is the leader.', ({ replica: { local } }) => {
    const isRunning = local.refusal === undefined
    return isRunning && local.status.leading
  }),
  counter(
    'leader_changes_total',
    'How often this member learned of a new leader.',
    ({ replica }) => replica.member.counters.leaderChanges,
  ),
  gauge(
    'failures_tolerated',
    'How many more voters can fail before commands stop. Negative without a quorum.',
    ({ health }) => health.tolerance,
  ),
  gauge(
    'member_healthy',
    '1 for each `member` that this member considers healthy.',
    ({ health, replica }) => {
      const { membership } = replica.member.status
      return new Map(health.members.map(({ id, condition }) => [nameOf(id, membership), Number(isHealthy(condition))]))
    },
    'member',
  ),
  gauge('applied_index', 'The last log entry that this member has applied.', ({ replica }) => replica.local.applied),
  gauge(
    'lag_entries',
    'Log entries that this member knows to be committed, but has not applied.',
    ({ health, replica }) => health.members.find(({ id }) => id === replica.local.self)?.lag,
  ),
  gauge('machine_version', "The version of this member's state.", ({ state }) => state.version),
  gauge(
    'switch_blocked',
    '1 while the switch to a newer machine version is waiting, or after its migration has failed.',
    ({ replica }) => replica.versionSwitch.blockedSwitch !== undefined,
  ),
  gauge(
    'upgrade_finalized',
    '0 while members can still return to an earlier release of Synod.',
    ({ replica }) => replica.levelRaiser.isFinished,
  ),
  gauge(
    'cluster_level',
    'The cluster level, which says which formats and rules are in force.',
    ({ state }) => state.level,
  ),

  // Commands and reads
  histogram(
    'command_duration_seconds',
    'Latency of the successful commands that this member proposed.',
    ({ replica }) => replica.proposer.stats.durations,
  ),
  counter(
    'commands_rejected_total',
    'Proposals of this member that were rejected, by `code`, which is `thrown` if the machine did so. Invalid inputs are never proposed.',
    ({ replica }) => replica.proposer.stats.rejected,
    'code',
  ),
  counter(
    'commands_unknown_total',
    'Commands whose outcome this member could not report.',
    ({ replica }) => replica.proposer.stats.unknown,
  ),
  gauge(
    'commands_pending',
    'Commands that are in flight or queued on this member.',
    ({ replica }) => replica.proposer.count,
  ),
  histogram(
    'read_wait_seconds',
    'How long linearizable reads and queries waited for a current state.',
    ({ replica }) => replica.reads.stats.durations,
  ),
  counter(
    'reads_rejected_total',
    'Linearizable reads and queries that got no current state, by `code`.',
    ({ replica }) => replica.reads.stats.rejected,
    'code',
  ),

  // Members regularly compare checksums of their states. A state that a majority has confirmed is called "shared".
  gauge(
    'last_comparison_timestamp_seconds',
    "When a majority last confirmed this member's state, or 0 if none has since it started. An idle cluster does not compare.",
    ({ replica: { comparison, local, parts } }) => {
      if (comparison.sharedAt === undefined) return 0

      // `sharedAt` is a time of the member's monotonic clock, in milliseconds.
      const monotonicToWallClock = parts.host.wallClock() - local.now()
      return Math.round((monotonicToWallClock + comparison.sharedAt) / 1000)
    },
  ),
  gauge(
    'uncompared_commands',
    'Commands that were applied after the last confirmed state.',
    ({ replica, state }) => state.commands - replica.comparison.sharedCommands,
  ),

  // Effects, timers and idempotency keys. The `length` of a collection is the space that it uses.
  gauge('effects_pending', 'Effects that are not yet recorded as performed.', ({ state }) => state.effects.size),
  gauge('timers_pending', 'Timers that have not fired yet.', ({ state }) => state.system.timers.pending.size),
  gauge(
    'timers_failed',
    'Timers whose command has thrown an error, until they are retried or dropped.',
    ({ state }) => state.system.timers.failed.size,
  ),
  gauge(
    'timers_waiting',
    'Timers that wait for code that has their command.',
    ({ state }) => state.system.timers.waiting.size,
  ),
  gauge(
    'timer_delay_seconds',
    "How overdue the earliest timer is, by this member's clock.",
    ({ replica, state }) => Math.max(0, replica.parts.host.wallClock() - state.system.timers.pending.firstTime) / 1000,
  ),
  gauge(
    'timers_usage_ratio',
    'The space that timers use, as a share of their limit.',
    ({ state }) => state.system.timers.length / systemLimits.timersLength,
  ),
  gauge('idempotency_keys', 'Idempotency keys that are retained.', ({ state }) => state.system.keys.size),
  gauge(
    'idempotency_keys_usage_ratio',
    'The space that keys and their results use, as a share of their limit.',
    ({ state }) => state.system.keys.length / systemLimits.keysLength,
  ),
  gauge(
    'idempotency_key_retention_seconds',
    'The retention that is in force. Absent until a key is used.',
    ({ state }) => {
      const { retention } = state.system.keys
      return retention === undefined ? undefined : retention.duration / 1000
    },
  ),

  // The archive
  gauge(
    'archive_lag_seconds',
    'For how long the oldest change has been waiting to become restorable from the archive. Only on the leader.',
    ({ replica }) => replica.archiver?.status.lagSeconds ?? undefined,
  ),
  counter(
    'archive_failures_total',
    "This member's failed attempts to upload to the archive, or to delete from it. Only with `archive`.",
    ({ replica }) => replica.archiver?.failures,
  ),

  // Files and certificates
  histogram(
    'journal_sync_duration_seconds',
    'Duration of journal syncs.',
    ({ figures }) => figures?.counters.journalSync,
  ),
  counter(
    'journal_written_bytes_total',
    'Bytes written to the journal.',
    ({ figures }) => figures?.counters.journalBytes,
  ),
  gauge('database_size_bytes', 'Size of the database file. Only with `sqlite()`.', ({ figures }) =>
    figures?.sizeOf('state.sqlite'),
  ),
  gauge('wal_size_bytes', "Size of the database's WAL file. Only with `sqlite()`.", ({ figures }) =>
    figures?.sizeOf('state.sqlite-wal'),
  ),
  gauge(
    'disk_free_bytes',
    "Free space on the data directory's volume.",
    ({ figures }) => figures?.volume?.()?.freeBytes,
  ),
  gauge('disk_size_bytes', "Size of the data directory's volume.", ({ figures }) => figures?.volume?.()?.totalBytes),
  gauge(
    'certificate_expiry_timestamp_seconds',
    "When this member's own certificate expires, in Unix time. Only with `tls`.",
    ({ figures }) => {
      const expiry = figures?.certificateExpiry()
      return expiry === undefined ? undefined : expiry / 1000
    },
  ),
]

/** Returns a member's metrics in Prometheus's text format. */
export function metricsText(replica: Replica, figures: ProcessFigures | undefined): string {
  const sources = { replica, state: replica.machine.state, health: replica.member.health.view(), figures }
  return exposition(replicateMetrics, sources)
}
