import { onMember, series, slow, type AlertCase, type Input } from './alert-cases.ts'

const up: Input = [series('up'), '1x60']
const leads: Input = [series('synod_replicate_is_leader'), '1x60']

function withoutSpare(healthy: string): Input[] {
  return [
    [series('synod_replicate_failures_tolerated'), '0x60'],
    [series('synod_replicate_member_healthy', { member: 'b' }), healthy],
  ]
}

/** The cases for sqlite-alerts.yaml. */
export const sqliteAlertCases: Readonly<Record<string, AlertCase>> = {
  SynodSqliteMemberDown: onMember('up', ['0x60', '1x58 0 0']),
  SynodSqliteMemberMissing: {
    firing: ['a', 'b'].map((instance) => [series('up', { instance }), '1x60']),
    quiet: ['a', 'b', 'c'].map((instance) => [series('up', { instance }), '0x60']),
    labels: {},
  },
  SynodSqliteUnavailable: {
    firing: [up, [series('synod_replicate_ready'), '0x60']],
    quiet: [
      up,
      [series('synod_replicate_ready'), '0x60'],
      [series('synod_replicate_ready', { instance: 'b' }), '1x60'],
    ],
    labels: {},
  },
  // A member that waits to join exports only the URL's metrics.
  SynodSqliteMemberNotReady: {
    firing: [up],
    quiet: [up, [series('synod_replicate_ready'), '1x57 0 0 0']],
    labels: { instance: 'a' },
  },
  SynodSqliteNoFailureTolerated: { firing: withoutSpare('0x60'), quiet: withoutSpare('1x60'), labels: {} },
  // A rolling upgrade of three members changes the leader up to three times.
  SynodSqliteFrequentLeaderChanges: onMember('synod_replicate_leader_changes_total', ['0+1x60', '1x48 2 3 4x9']),
  SynodSqliteApplyBacklog: onMember('synod_replicate_lag_entries', ['1001x60', '999x60']),
  SynodSqliteSlowDisk: slow('synod_replicate_journal_sync_duration_seconds_bucket'),
  // On a large disk, less than a third is still enough.
  SynodSqliteDiskAlmostFull: onMember('synod_replicate_disk_free_bytes', ['1900000000x60', '2100000000x60'], {}, [
    [series('synod_replicate_disk_size_bytes'), '100000000000x60'],
  ]),
  // A violated constraint is the application's business.
  SynodSqliteStatementsFailing: {
    ...onMember('synod_http_failed_statements_total', ['0+60x60', '0x60'], { code: 'SQLITE_BUSY' }),
    quiet: [[series('synod_http_failed_statements_total', { code: 'SQLITE_CONSTRAINT_UNIQUE' }), '0+60x60']],
  },
  SynodSqliteQueriesWaiting: onMember('synod_sql_thread_wait_seconds_total', ['0+70x60', '0+50x60']),
  SynodSqliteWritesWaiting: onMember('synod_sql_lock_wait_seconds_total', ['0+60x60', '0+30x60']),
  SynodSqliteMemoryBudgetExhausted: onMember('synod_http_memory_waiting_requests', ['1x60', '0x57 3 3 3']),
  SynodSqliteArchiveBehind: {
    firing: [leads, [series('synod_replicate_archive_lag_seconds'), '31x60']],
    quiet: [leads, [series('synod_replicate_archive_lag_seconds'), '5x60']],
    labels: {},
  },
  SynodSqliteArchiveFailing: onMember('synod_replicate_archive_failures_total', ['0+1x60', '0x30 9x29']),
}
