// Combines the load that each member reports into the rates of the whole cluster, for `synod top`.

import type { Decoded } from '../../proto/message-types.ts'

type Report = Decoded<'LoadResponse'>
type ReportedRow = Decoded<'LoadRow'>

const measures = ['requests', 'bytes', 'time', 'watches', 'errors'] as const
export type Measure = (typeof measures)[number]

/** The ways in which a member groups its load. A "source" is one combination of client, user, method and prefix. */
export const lists = ['sources', 'clients', 'users', 'methods', 'prefixes'] as const
export type List = (typeof lists)[number]

/** The measures are per second, except for `watches`, which counts open ones. `time` is response time, in seconds. */
export type Row = Pick<ReportedRow, 'client' | 'user' | 'method' | 'prefix'> & Record<Measure, number>

export interface ClusterLoad {
  readonly total: Record<Measure, number>
  readonly rows: (list: List) => Row[]
}

/**
 * Adds up the members' rates for `synod top`, and keeps the first `limit` rows of each list. Without `sort`, a row
 * ranks by its largest share of any total.
 */
export function clusterLoad(reports: readonly Report[], sort: Measure | undefined, limit: number): ClusterLoad {
  const total = totalOf(reports)

  const share = (row: Row, measure: Measure): number => {
    // Compare errors with all requests. As a share of all errors, a single one would put its row at the top.
    const whole = total[measure === 'errors' ? 'requests' : measure]
    return row[measure] / (whole || 1)
  }
  const rank = (row: Row): number =>
    sort === undefined ? Math.max(...measures.map((measure) => share(row, measure))) : row[sort]

  const rows = (list: List): Row[] =>
    summed(reports, (report) => report[list])
      .toSorted((a, b) => rank(b) - rank(a))
      .slice(0, limit)
  return { total, rows }
}

export function totalOf(reports: readonly Report[]): Record<Measure, number> {
  const [total = zeroMeasures()] = summed(reports, ({ total: row }) => (row === undefined ? [] : [row]))
  return total
}

function zeroMeasures(): Record<Measure, number> {
  return { requests: 0, bytes: 0, time: 0, watches: 0, errors: 0 }
}

/** Converts each member's counts to rates, and adds up the rows that have the same client, user, method and prefix. */
function summed(reports: readonly Report[], rowsOf: (report: Report) => readonly ReportedRow[]): Row[] {
  const sums = new Map<string, Row>()
  for (const report of reports) {
    const seconds = report.milliseconds / 1000
    for (const { client, user, method, prefix, ...amounts } of rowsOf(report)) {
      const id = JSON.stringify([client, user, method, prefix?.join()])
      const sum = sums.get(id) ?? { client, user, method, prefix, ...zeroMeasures() }
      sums.set(id, sum)

      sum.requests += amounts.requests / seconds
      sum.bytes += amounts.bytes / seconds
      sum.time += amounts.microseconds / 1e6 / seconds
      sum.errors += amounts.errors / seconds
      sum.watches += amounts.watches
    }
  }
  return [...sums.values()]
}
