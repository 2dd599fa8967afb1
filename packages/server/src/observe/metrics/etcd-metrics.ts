import { membersOf } from 'synod/internal/core'
import { etcdClusterVersion, etcdVersion } from '../../base/version.ts'
import { callMetrics } from './call-metrics.ts'
import { bindMetrics, counter, gauge, histogram, histograms, labelled } from './metric.ts'
import type { BoundMetric, MetricGroups } from './metric.ts'
import { openFiles } from './open-files.ts'
import { peerTraffic, sum } from './sources.ts'
import type { Sources } from './sources.ts'

/**
 * The metrics that etcd's dashboards and alerts use, with the same names and types, where they apply to Synod. Labels
 * are in alphabetical order as in etcd, because some scripts search the output for whole lines. Some label names are
 * capitalized (`Remote`, `To`), and some gauges end in `_total`, also because etcd has them so.
 *
 * Each definition has a name, a help text, and a function that reads the current value from the running member. For
 * `labelled` and `histograms`, that function returns a list of `[labels, value]` pairs. The groups are the headings of
 * the metrics reference.
 */
export const etcdMetricGroups: MetricGroups = {
  Member: [
    gauge('etcd_server_has_leader', '1 if this member has a leader, otherwise 0.', ({ etcd }) =>
      Number(etcd.leader.isPresent),
    ),
    gauge('etcd_server_is_leader', '1 if this member is the leader, otherwise 0.', ({ etcd }) =>
      Number(etcd.member.replica.status.leading),
    ),
    gauge('etcd_server_is_learner', '1 if this member is a learner, otherwise 0.', ({ etcd }) =>
      Number(etcd.member.isLearner),
    ),
    labelled('gauge', 'etcd_server_id', 'Always 1. Label: server_id (the member ID).', ({ etcd }) => [
      [{ server_id: etcd.member.identity.self }, 1],
    ]),
    labelled(
      'gauge',
      'etcd_server_version',
      'Always 1. Label: server_version (the etcd version whose API this member serves).',
      () => [[{ server_version: etcdVersion }, 1]],
    ),
    labelled(
      'gauge',
      'etcd_cluster_version',
      'Always 1. Label: cluster_version (the etcd version whose API the cluster serves).',
      // etcd reports only the major and minor version here.
      () => [[{ cluster_version: etcdClusterVersion.replace(/\.\d+$/, '') }, 1]],
    ),
    gauge('os_fd_limit', 'Maximum number of open file descriptors.', () => openFiles().limit),
    gauge('os_fd_used', 'Number of open file descriptors.', () => openFiles().used),
  ],
  Health: [
    counter(
      'etcd_server_health_success',
      'Responses from /health that reported healthy.',
      ({ web }) => web.health.successes,
    ),
    counter(
      'etcd_server_health_failures',
      'Responses from /health that reported unhealthy.',
      ({ web }) => web.health.failures,
    ),
    labelled(
      'gauge',
      'etcd_server_healthcheck',
      'Last result of each /livez and /readyz check: 1 if it passed, otherwise 0. Labels: type, name.',
      ({ web }) => web.health.counts.map(({ kind, name, healthy }) => [{ name, type: kind }, Number(healthy)]),
    ),
    labelled(
      'counter',
      'etcd_server_healthchecks_total',
      'Results of the /livez and /readyz checks. Labels: type, name, status.',
      ({ web }) =>
        web.health.counts.flatMap(({ kind, name, success, error }) => [
          [{ name, status: 'success', type: kind }, success] as const,
          [{ name, status: 'error', type: kind }, error] as const,
        ]),
    ),
  ],
  Consensus: [
    counter(
      'etcd_server_leader_changes_seen_total',
      'Leader changes that this member has seen.',
      ({ meters }) => meters.counters.leaderChanges,
    ),
    gauge(
      'etcd_server_proposals_committed_total',
      'Highest log index that this member knows to be committed.',
      ({ etcd }) => etcd.member.replica.status.decided,
    ),
    gauge(
      'etcd_server_proposals_applied_total',
      'Highest log index that this member has applied. One log entry is a batch of operations.',
      ({ etcd }) => etcd.member.applied(),
    ),
    gauge(
      'etcd_server_proposals_pending',
      "Operations from this member's clients that are waiting to be committed and applied. At 100,000, further ones are rejected.",
      ({ meters }) => meters.pending(),
    ),
    counter(
      'etcd_server_proposals_failed_total',
      'Operations that were rejected, or whose outcome is unknown.',
      ({ meters }) => meters.counters.proposalsFailed,
    ),
    counter(
      'etcd_server_read_indexes_failed_total',
      'Linearizable reads that failed.',
      ({ meters }) => meters.counters.readsFailed,
    ),
    counter(
      'etcd_server_slow_read_indexes_total',
      'Requests for a read index that the leader did not confirm in time. Concurrent linearizable reads share one request.',
      ({ meters }) => meters.counters.slowReadIndexes,
    ),
    counter(
      'etcd_server_heartbeat_send_failures_total',
      'Heartbeats and other messages without entries that this member could not send while it was the leader.',
      ({ meters }) => meters.counters.heartbeatsDropped,
    ),
    counter(
      'etcd_server_slow_apply_total',
      'Log entries that took more than 100 ms to apply.',
      ({ meters }) => meters.store.slow,
    ),
    histogram(
      'etcd_server_apply_duration_seconds',
      'Time to apply a log entry and respond to the clients that wait for it.',
      ({ meters }) => meters.store.applying,
    ),
  ],
  Disk: [
    histogram(
      'etcd_disk_wal_fsync_duration_seconds',
      'Time to sync the journal.',
      ({ meters }) => meters.disk.journalSync,
    ),
    histogram(
      'etcd_disk_wal_write_duration_seconds',
      'Time to write to the journal, excluding the sync.',
      ({ meters }) => meters.disk.journalWrite,
    ),
    gauge('etcd_disk_wal_write_bytes_total', 'Bytes written to the journal.', ({ meters }) => meters.disk.journalBytes),
    // etcd measures the commit to its database file here. The closest equivalent is the time to apply an entry.
    histogram(
      'etcd_disk_backend_commit_duration_seconds',
      'Time to apply a log entry to the store, which is in memory.',
      ({ meters }) => meters.store.applying,
    ),
    histogram(
      'etcd_snap_fsync_duration_seconds',
      'Time to sync a file other than the journal, usually a snapshot.',
      ({ meters }) => meters.disk.otherSync,
    ),
  ],
  Store: [
    gauge(
      'etcd_server_quota_backend_bytes',
      'Store size above which writes are rejected (--quota-backend-bytes).',
      ({ etcd }) => etcd.config.quotaBytes,
    ),
    gauge(
      'etcd_mvcc_db_total_size_in_bytes',
      'Approximate size of all revisions in memory. The quota limits this value.',
      ({ etcd }) => etcd.member.store.sizeBytes,
    ),
    gauge(
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      'Size of the revisions that are not compacted. It is equal on members that have the same data.',
      ({ etcd }) => etcd.member.store.sizeInUseBytes,
    ),
    counter(
      'etcd_mvcc_put_total',
      'Puts applied on this member, whichever member received them.',
      ({ etcd }) => etcd.member.store.tally.puts,
    ),
    counter(
      'etcd_mvcc_delete_total',
      'Range deletions applied on this member.',
      ({ etcd }) => etcd.member.store.tally.deletes,
    ),
    counter(
      'etcd_mvcc_range_total',
      'Range reads served by this member.',
      ({ etcd }) => etcd.member.store.tally.ranges,
    ),
    counter('etcd_mvcc_txn_total', 'Transactions executed on this member.', ({ etcd }) => etcd.member.store.tally.txns),
    gauge('etcd_debugging_mvcc_current_revision', 'Current revision.', ({ etcd }) => etcd.member.store.revision),
    gauge(
      'etcd_debugging_mvcc_compact_revision',
      'Revision of the last compaction.',
      ({ etcd }) => etcd.member.store.compacted,
    ),
    gauge(
      'etcd_debugging_auth_revision',
      'Auth revision, which increases with each change to users and roles.',
      ({ etcd }) => etcd.member.store.users.revision,
    ),
    gauge('etcd_debugging_mvcc_keys_total', 'Number of keys.', ({ etcd }) => etcd.member.store.tree.count),
  ],
  Watches: [
    // `etcd.watches` serves the clients' streams. It contains `watches`, the index of the single watches on all
    // streams.
    gauge('etcd_debugging_mvcc_watch_stream_total', 'Open watch streams.', ({ etcd }) => etcd.watches.streams.size),
    gauge('etcd_debugging_mvcc_watcher_total', 'Open watches.', ({ etcd }) => etcd.watches.watches.count),
    gauge(
      'etcd_debugging_mvcc_slow_watcher_total',
      'Watches that are catching up on history, or are waiting for their client to read.',
      ({ etcd }) => etcd.watches.watches.count - etcd.watches.watches.liveCount,
    ),
    counter(
      'etcd_debugging_mvcc_events_total',
      'Events sent, counted once for each watch.',
      ({ etcd }) => etcd.watches.watches.eventsTotal,
    ),
    gauge(
      'etcd_debugging_mvcc_pending_events_total',
      'Events waiting to be sent, counted once for each watch.',
      ({ etcd }) => etcd.watches.watches.pendingEvents,
    ),
  ],
  Peers: [
    labelled(
      'gauge',
      'etcd_network_known_peers',
      "Always 1, for each member of the cluster. Labels: Local (this member's ID), Remote.",
      ({ etcd: { member } }) =>
        membersOf(member.replica.status.committedMembership).map((Remote) => [
          { Local: member.identity.self, Remote },
          1,
        ]),
    ),
    labelled(
      'gauge',
      'etcd_network_active_peers',
      '1 if the peer is connected, otherwise 0. Label: Remote.',
      (sources) => peerTraffic(sources).map(([Remote, { connected }]) => [{ Remote }, Number(connected)]),
    ),
    labelled(
      'counter',
      'etcd_network_disconnected_peers_total',
      'Lost connections. A member has three connections to each peer. Label: Remote.',
      (sources) => peerTraffic(sources).map(([Remote, { disconnections }]) => [{ Remote }, disconnections]),
    ),
    labelled(
      'counter',
      'etcd_network_peer_received_bytes_total',
      'Bytes received from each peer. Label: From.',
      (sources) => peerTraffic(sources).map(([From, { receivedBytes }]) => [{ From }, receivedBytes]),
    ),
    labelled('counter', 'etcd_network_peer_sent_bytes_total', 'Bytes sent to each peer. Label: To.', (sources) =>
      peerTraffic(sources).map(([To, { sentBytes }]) => [{ To }, sentBytes]),
    ),
    labelled(
      'counter',
      'etcd_network_peer_sent_failures_total',
      'Messages dropped because the peer was disconnected or its queue was full. The protocols resend them. Label: To.',
      (sources) => peerTraffic(sources).map(([To, { sendFailures }]) => [{ To }, sendFailures]),
    ),
    histograms(
      'etcd_network_peer_round_trip_time_seconds',
      "Round-trip time to the peer's process, measured twice a second. Label: To.",
      (sources) => peerTraffic(sources).map(([To, { roundTrip }]) => [{ To }, roundTrip]),
    ),
  ],
  Clients: [
    ...callMetrics,
    counter('etcd_network_client_grpc_received_bytes_total', 'Bytes received from clients over HTTP/2.', ({ grpc }) =>
      sum(grpc(), 'bytesReceived'),
    ),
    counter('etcd_network_client_grpc_sent_bytes_total', 'Bytes sent to clients over HTTP/2.', ({ grpc }) =>
      sum(grpc(), 'bytesSent'),
    ),
  ],
}

export function etcdMetrics(sources: Sources): BoundMetric[] {
  return bindMetrics(etcdMetricGroups, sources)
}
