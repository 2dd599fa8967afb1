import type { WaitMeter } from '../../platform/wait-meter.ts'
import type { Metric } from '../../replicate/monitoring/prometheus.ts'
import type { PathCounts } from '../pages/sql/paths.ts'

export interface SqlCounters {
  readonly paths: PathCounts
  readonly threadQueue: WaitMeter
  readonly lockQueue: WaitMeter
}

/** The metrics that a member of `synod/libsql` has besides those of `replicate()`. */
export const sqlMetrics: readonly Metric<SqlCounters>[] = [
  {
    name: 'synod_sql_statements_total',
    type: 'counter',
    help:
      'Statements that this member has run, by their path, such as at once, in a group, on a thread, or for another ' +
      'member. A statement that runs again counts again.',
    label: 'path',
    read: ({ paths }) => paths.byPath,
  },
  {
    name: 'synod_sql_thread_waiting_queries',
    type: 'gauge',
    help: 'Queries that are waiting for a thread.',
    label: undefined,
    read: ({ threadQueue }) => threadQueue.waiting,
  },
  {
    name: 'synod_sql_thread_wait_seconds_total',
    type: 'counter',
    help: 'Total time that queries have waited for a thread, including those that are still waiting.',
    label: undefined,
    read: ({ threadQueue }) => threadQueue.waitedMs / 1000,
  },
  {
    name: 'synod_sql_lock_waiting_transactions',
    type: 'gauge',
    help:
      'Writes and transactions of this member that are waiting for the write lock, or behind an earlier one. Writes ' +
      'that will be committed as a group count as one.',
    label: undefined,
    read: ({ lockQueue }) => lockQueue.waiting,
  },
  {
    name: 'synod_sql_lock_wait_seconds_total',
    type: 'counter',
    help: 'Total time that writes and transactions have waited for the write lock, including those that are still waiting.',
    label: undefined,
    read: ({ lockQueue }) => lockQueue.waitedMs / 1000,
  },
]
