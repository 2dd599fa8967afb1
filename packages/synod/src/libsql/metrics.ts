import type { Metric } from '../replicate/monitoring/prometheus.ts'
import type { PathCounts } from '../sqlite/pages/sql/paths.ts'

/** The metrics that a member of `synod/libsql` has besides those of `replicate()`. */
export const sqlMetrics: readonly Metric<PathCounts>[] = [
  {
    name: 'synod_sql_statements_total',
    type: 'counter',
    help:
      'Statements that this member has run, by their path, such as at once, in a group, on a thread, or for another ' +
      'member. A statement that runs again counts again. A cluster that replays statements counts none.',
    label: 'path',
    read: ({ byPath }) => byPath,
  },
]
