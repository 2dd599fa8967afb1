/** A series in promtool's notation, with one sample a minute for an hour. */
export type Input = readonly [series: string, values: string]

/** Series on which an alert must fire after an hour, and similar ones on which it must not. */
export interface AlertCase {
  readonly firing: readonly Input[]
  readonly quiet: readonly Input[]
  /** The labels of the alert, besides `job`, `namespace` and `severity`. */
  readonly labels: Readonly<Record<string, string>>
}

const instance = 'a'

export function series(name: string, labels: Readonly<Record<string, string>> = {}): string {
  const pairs = Object.entries({ job: 'synod', namespace: 'prod', instance, ...labels }).map(
    ([label, value]) => `${label}="${value}"`,
  )
  return `${name}{${pairs.join(',')}}`
}

export function onMember(
  name: string,
  [firing, quiet]: readonly [firing: string, quiet: string],
  labels: Readonly<Record<string, string>> = {},
  others: readonly Input[] = [],
): AlertCase {
  const input = (values: string): Input[] => [[series(name, labels), values], ...others]
  return { firing: input(firing), quiet: input(quiet), labels: { instance, ...labels } }
}

/** 5% of the observations take over 256 ms, or only 0.5%. */
export function slow(name: string, labels: Readonly<Record<string, string>> = {}): AlertCase {
  const bucket = (le: string, perMinute: number): Input => [series(name, { ...labels, le }), `0+${perMinute}x60`]
  const input = (fast: number): Input[] => [
    bucket('0.008', fast),
    bucket('0.256', fast),
    bucket('0.512', 1000),
    bucket('+Inf', 1000),
  ]
  return { firing: input(950), quiet: input(995), labels: { instance, ...labels } }
}

function withoutSpare(condition: string): Input[] {
  return [
    [series('synod_failures_tolerated'), '0x60'],
    [series('synod_member_condition', { member: 'b', condition }), '1x60'],
  ]
}

function alarm(active: string, other: string): AlertCase {
  const input = (name: string): Input[] => [[series('synod_alarm', { alarm: name }), '1x60']]
  return { firing: input(active), quiet: input(other), labels: {} }
}

const put = { grpc_type: 'unary', grpc_method: 'Put' }
const handled = (grpc_code: string, values: string): Input => [
  series('grpc_server_handled_total', { ...put, grpc_code }),
  values,
]
const lastBackup = 'synod_backup_last_success_timestamp_seconds'
const day = 86_400

export const alertCases: Readonly<Record<string, AlertCase>> = {
  // A restart takes less than three minutes.
  SynodMemberDown: onMember('up', ['0x60', '1x58 0 0']),
  SynodMemberMissing: {
    firing: ['a', 'b'].map((one) => [series('up', { instance: one }), '1x60']),
    quiet: ['a', 'b', 'c'].map((one) => [series('up', { instance: one }), '0x60']),
    labels: {},
  },
  // Members that are down export nothing.
  SynodNoQuorum: {
    firing: [[series('up'), '0x60']],
    quiet: [
      [series('up'), '0x60'],
      [series('etcd_server_has_leader', { instance: 'b' }), '1x60'],
    ],
    labels: {},
  },
  SynodNoWriteQuorum: {
    firing: [
      [series('synod_failures_tolerated'), '-1+0x60'],
      [series('etcd_server_has_leader'), '1x60'],
    ],
    quiet: [
      [series('synod_failures_tolerated'), '0x60'],
      [series('etcd_server_has_leader'), '1x60'],
    ],
    labels: {},
  },
  SynodNoFailureTolerated: { firing: withoutSpare('unreachable'), quiet: withoutSpare('healthy'), labels: {} },
  SynodMemberUnhealthy: {
    firing: withoutSpare('disk-stalled'),
    quiet: withoutSpare('unknown'),
    labels: { member: 'b', condition: 'disk-stalled' },
  },
  SynodNoLeader: onMember('etcd_server_has_leader', ['0x60', '1x59 0']),
  SynodPeerUnreachable: onMember('etcd_network_active_peers', ['0x60', '1x58 0 0'], { Remote: 'b' }),
  // A rolling upgrade of three members changes the leader up to three times.
  SynodFrequentLeaderChanges: onMember('etcd_server_leader_changes_seen_total', ['0+1x60', '1x48 2 3 4x9']),
  SynodSlowDisk: slow('etcd_disk_wal_fsync_duration_seconds_bucket'),
  SynodSlowPeer: slow('etcd_network_peer_round_trip_time_seconds_bucket', { To: 'b' }),
  SynodApplyBacklog: onMember('etcd_server_proposals_applied_total', ['0x60', '0+1000x60'], {}, [
    [series('etcd_server_proposals_committed_total'), '100+1000x60'],
  ]),
  // One failover rejects many writes, but only briefly.
  SynodWritesFailing: onMember('etcd_server_proposals_failed_total', ['0+60x60', '0x56 900x3']),
  SynodCallsFailing: {
    firing: [handled('OK', '0+100x60'), handled('Unavailable', '0+5x60')],
    quiet: [handled('OK', '0+100x60'), handled('Unavailable', '0x60'), handled('PermissionDenied', '0+5x60')],
    labels: { instance, ...put },
  },
  SynodStoreAlmostFull: onMember('etcd_mvcc_db_total_size_in_bytes', ['91x60', '89x60'], {}, [
    [series('etcd_server_quota_backend_bytes'), '100x60'],
  ]),
  SynodStoreFull: alarm('NOSPACE', 'CORRUPT'),
  SynodCorruption: alarm('CORRUPT', 'NOSPACE'),
  SynodRepairStuck: onMember('synod_repairing', ['1x60', '0x54 1x5']),
  SynodLimitReached: {
    ...onMember('synod_limit_hits_total', ['0+1x60', '0x60'], { limit: 'connections' }),
    quiet: [[series('synod_limit_hits_total', { limit: 'unsent_answers' }), '0+1x60']],
  },
  SynodConnectionsAlmostExhausted: onMember('synod_grpc_connections', ['81x60', '79x60'], {}, [
    [series('synod_grpc_connections_max'), '100x60'],
  ]),
  SynodBackupFailing: onMember('synod_backup_failures_total', ['0x49 1 2 2 3x7', '0x49 1x10']),
  // The test's clock starts at 0. One member with a recent backup is enough.
  SynodBackupTooOld: {
    firing: [[series(lastBackup), `${-2 * day}x60`]],
    quiet: [
      [series(lastBackup), `${-2 * day}x60`],
      [series(lastBackup, { instance: 'b' }), `${-day}x60`],
    ],
    labels: {},
  },
  SynodCertificateExpiring: onMember(
    'synod_certificate_expiry_timestamp_seconds',
    [`${13 * day}x60`, `${15 * day}x60`],
    { flag: 'cert-file' },
  ),
  SynodAuditLogFailing: onMember('synod_audit_write_failures_total', ['0+1x60', '7x60']),
}
