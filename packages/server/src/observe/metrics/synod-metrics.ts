import { synodVersion } from '../../base/version.ts'
import { bindMetrics, counter, gauge, histogram, labelled } from './metric.ts'
import type { BoundMetric, ByLabels, MetricGroups } from './metric.ts'
import { sum } from './sources.ts'
import type { Sources } from './sources.ts'
import { LogQueue } from '../../base/output/log-queue.ts'

const version = synodVersion()

/**
 * The metrics that only Synod has. Each definition has a name, a help text, and a function that reads the current value
 * from the running member. For `labelled`, that function returns a list of `[labels, value]` pairs.
 *
 * Two counters have the type `untyped`. OpenMetrics drops the suffix from a counter such as
 * `synod_grpc_connections_total`, which would then collide with the gauge `synod_grpc_connections`.
 */
export const synodMetricGroups: MetricGroups = {
  Member: [
    labelled(
      'gauge',
      'synod_build_info',
      'Always 1. Labels: version, engine, node (the Node.js version).',
      ({ etcd }) => [[{ version, engine: etcd.config.engine, node: process.version }, 1]],
    ),
    labelled('gauge', 'synod_member_info', 'Always 1. Labels: cluster, member (their IDs).', ({ etcd: { member } }) => [
      [{ cluster: member.identity.cluster, member: member.identity.self }, 1],
    ]),
    gauge(
      'synod_cluster_level',
      'The cluster level that this member has applied. A release that lacks this level cannot run in the cluster.',
      ({ etcd }) => etcd.member.store.level,
    ),
    gauge(
      'synod_failures_tolerated',
      'How many more voters can fail before writes stop, as this member sees the cluster. If negative, this many are missing from a quorum.',
      ({ etcd }) => etcd.member.replica.health.view().tolerance,
    ),
    labelled(
      'gauge',
      'synod_member_condition',
      "Always 1, for each member's current condition as this member sees it. Labels: member (its ID), condition (such as healthy or disk-full).",
      ({ etcd }) =>
        etcd.member.replica.health.view().members.map(({ id, condition }) => [{ member: id, condition }, 1]),
    ),
    gauge(
      'synod_repairing',
      '1 while a damaged journal is being repaired from peers. Meanwhile the member does not vote, and serves clients only with PBFT.',
      ({ etcd }) => Number(etcd.member.replica.status.repairing),
    ),
    labelled(
      'gauge',
      'synod_alarm',
      '1 if the alarm is active, otherwise 0. Label: alarm (NOSPACE or CORRUPT).',
      ({ etcd }) => ['NOSPACE', 'CORRUPT'].map((alarm) => [{ alarm }, Number(etcd.member.alarms().includes(alarm))]),
    ),
    gauge(
      'synod_corruption_check_last_success_timestamp_seconds',
      "When the last corruption check that confirmed this member's data began, in Unix time, or 0 if there was none since the start.",
      ({ etcd }) => etcd.corruption.passedAt / 1000,
    ),
    gauge(
      'synod_corruption_check_differing_members',
      "Other members whose data differed from this member's in the latest corruption check.",
      ({ etcd }) => etcd.corruption.differing,
    ),
    labelled(
      'gauge',
      'synod_certificate_expiry_timestamp_seconds',
      'When a certificate in use expires, in Unix time. For a file with intermediates or several CAs, the earliest time. Label: flag (such as cert-file or peer-trusted-ca-file).',
      // The label is the flag without its leading `--`.
      ({ credentials }) => credentials.expiries().map(({ flag, time }) => [{ flag: flag.slice(2) }, time / 1000]),
    ),
  ],
  Backups: [
    labelled(
      'gauge',
      'synod_backup_last_success_timestamp_seconds',
      "When this member's newest successful backup began, in Unix time, or 0 if there is none. Absent without --backup-dir.",
      ({ records: { backups } }) => (backups === undefined ? [] : [[{}, backups.lastSuccess / 1000]]),
    ),
    counter(
      'synod_backup_failures_total',
      'Scheduled backups that failed, including failures of --backup-command.',
      ({ records }) => records.backups?.failures ?? 0,
    ),
  ],
  Log: [
    counter(
      'synod_log_dropped_lines_total',
      'Log lines that were lost, because 1 MiB of lines were already waiting for a destination.',
      () => LogQueue.dropped,
    ),
  ],
  'Audit log': [
    counter(
      'synod_audit_write_failures_total',
      'Failed or stalled attempts to write the audit log, whose records wait in memory, and internal errors in building a record.',
      ({ records }) => records.audit?.failures ?? 0,
    ),
    counter(
      'synod_audit_dropped_records_total',
      'Audit records that were lost, because 16 MiB of records were already waiting.',
      ({ records }) => records.audit?.file.dropped ?? 0,
    ),
  ],
  Consensus: [
    gauge(
      'synod_term',
      'Current term (the ballot in Multi-Paxos). It increases with each election.',
      ({ etcd }) => etcd.member.replica.status.term,
    ),
    gauge(
      'synod_log_last_index',
      'Index of the last log entry, committed or not.',
      ({ etcd }) => etcd.member.replica.status.lastIndex,
    ),
    gauge(
      'synod_log_compacted_index',
      'Index up to which a snapshot has replaced the log.',
      ({ etcd }) => etcd.member.replica.status.compacted,
    ),
    histogram(
      'synod_batch_operations',
      'Operations per log entry. Batches grow under load, so that one sync serves more operations.',
      ({ meters }) => meters.store.batches,
    ),
  ],
  Store: [gauge('synod_leases', 'Number of active leases.', ({ etcd }) => etcd.member.store.leases.count)],
  Peers: [
    labelled(
      'gauge',
      'synod_peer_phi',
      'Suspicion level of a silent peer: 1 means that such a silence has a probability of 1 in 10, and 8 means 1 in 100 million. The leader measures all peers, and other members measure the leader. Label: peer.',
      ({ etcd: { peers, member } }) =>
        (peers?.phis(member.replica.status, member.identity.self) ?? []).map(({ id, phi }) => [{ peer: id }, phi]),
    ),
  ],
  Clients: [
    gauge('synod_grpc_connections', 'Open connections to the client port, including HTTP/1.1.', ({ grpc }) =>
      sum(grpc(), 'connectionsOpen'),
    ),
    gauge(
      'synod_grpc_connections_max',
      'Maximum number of open connections to the client port.',
      ({ quota }) => quota.max,
    ),
    labelled('untyped', 'synod_grpc_connections_total', 'Connections accepted on the client port.', ({ grpc }) => [
      [{}, sum(grpc(), 'connectionsAccepted')],
    ]),
    gauge('synod_grpc_streams', 'Open gRPC calls.', ({ grpc }) => sum(grpc(), 'streamsOpen')),
    labelled(
      'gauge',
      'synod_http_connections',
      'Open HTTP/1.1 connections. Label: port (clients or metrics).',
      ({ web }) => byPort(web, 'connections'),
    ),
    labelled('untyped', 'synod_http_connections_total', 'HTTP/1.1 connections accepted. Label: port.', ({ web }) =>
      byPort(web, 'connectionsTotal'),
    ),
    labelled(
      'counter',
      'synod_http_requests_total',
      'HTTP/1.1 requests, and HTTP/2 requests that are not gRPC. Label: port.',
      ({ web }) => byPort(web, 'requestsTotal'),
    ),
    counter(
      'synod_tls_handshakes_failed_total',
      'Failed TLS handshakes with clients, for example because of an untrusted or expired certificate.',
      // Handshakes happen both at the gRPC listeners and at those that serve only HTTP.
      ({ grpc, web }) => sum([...grpc(), ...web.listenersCounters], 'handshakesFailed'),
    ),
    labelled(
      'counter',
      'synod_proposals_dropped_total',
      'Writes that were rejected before they were proposed. Label: reason (overloaded, or abandoned if the client had given up).',
      ({ meters }) => [
        [{ reason: 'overloaded' }, meters.counters.proposalsShed],
        [{ reason: 'abandoned' }, meters.counters.proposalsAbandoned],
      ],
    ),
    labelled(
      'counter',
      'synod_limit_hits_total',
      'Number of times that a limit was reached. Label: limit.',
      ({ grpc, web }) => limitHits([...grpc(), ...web.listenersCounters, ...web.ports.map(({ counters }) => counters)]),
    ),
  ],
}

export function synodMetrics(sources: Sources): BoundMetric[] {
  return bindMetrics(synodMetricGroups, sources)
}

/** Sums, over all listeners, how often each limit was reached. */
function limitHits(listeners: readonly { readonly limitHits: Readonly<Record<string, number>> }[]): ByLabels<number> {
  const hits = new Map<string, number>()
  for (const { limitHits: byLimit } of listeners) {
    for (const [limit, count] of Object.entries(byLimit)) hits.set(limit, (hits.get(limit) ?? 0) + count)
  }
  return [...hits].map(([limit, count]) => [{ limit }, count])
}

/** One value for each of the two HTTP ports: first the client port, and then the metrics port. */
function byPort(
  { ports }: Sources['web'],
  field: 'connections' | 'connectionsTotal' | 'requestsTotal',
): ByLabels<number> {
  return ports.map(({ counters }, i) => [{ port: i === 0 ? 'clients' : 'metrics' }, counters[field]])
}
