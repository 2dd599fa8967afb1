// Combines the load that each member reports into the rates of the whole cluster, for `synod top`.

import type { Decoded } from '../../proto/message-types.ts'

/** One member's counts for the last `milliseconds`: a total, and a list of rows for each grouping in `lists`. */
type Report = Decoded<'LoadResponse'>
type ReportedRow = Decoded<'LoadRow'>

const measures = ['requests', 'bytes', 'time', 'watches', 'errors'] as const
export type Measure = (typeof measures)[number]

/**
 * The ways in which a member groups its load. For example, the list `users` has a row for each user. The list `sources`
 * is the finest: it has a row for each combination of client, user, method and key prefix.
 */
export const lists = ['sources', 'clients', 'users', 'methods', 'prefixes'] as const
export type List = (typeof lists)[number]

/**
 * Who caused some load, and how much. `requests`, `bytes` and `errors` are per second. `time` is the sum of the
 * response times, in seconds per second. `watches` is the number of open watches.
 */
export type Row = Pick<ReportedRow, 'client' | 'user' | 'method' | 'prefix'> & Record<Measure, number>

export interface ClusterLoad {
  readonly total: Record<Measure, number>
  /** Returns the heaviest rows of a list, in descending order. */
  readonly rows: (list: List) => Row[]
}

/**
 * Adds up the members' rates, and keeps the `limit` heaviest rows of each list. A row's weight is its measure `sort`.
 * Without `sort`, it is the row's largest share of any total: 90% of the bytes outweighs 50% of the requests.
 */
export function clusterLoad(reports: readonly Report[], sort: Measure | undefined, limit: number): ClusterLoad {
  const total = totalOf(reports)
  const weightOf = (row: Row): number => (sort === undefined ? largestShare(row, total) : row[sort])

  const rows = (list: List): Row[] =>
    sumRates(reports, (report) => report[list])
      .toSorted((a, b) => weightOf(b) - weightOf(a))
      .slice(0, limit)
  return { total, rows }
}

function largestShare(row: Row, total: Record<Measure, number>): number {
  const shares = measures.map((measure) => {
    // Errors count as a share of all requests. Otherwise the cluster's only error would be 100%, and top the list.
    const whole = measure === 'errors' ? total.requests : total[measure]
    // Avoid a division by zero.
    return row[measure] / (whole || 1)
  })
  return Math.max(...shares)
}

/** The sum of the members' totals. */
export function totalOf(reports: readonly Report[]): Record<Measure, number> {
  // A member's total is a row without a client, user, method or prefix. So all totals are added into one single row.
  const [sum] = sumRates(reports, ({ total }) => (total === undefined ? [] : [total]))
  return sum ?? zeroMeasures()
}

function zeroMeasures(): Record<Measure, number> {
  return { requests: 0, bytes: 0, time: 0, watches: 0, errors: 0 }
}

/** Converts each member's counts to rates, and adds up the rows that have the same client, user, method and prefix. */
function sumRates(reports: readonly Report[], rowsOf: (report: Report) => readonly ReportedRow[]): Row[] {
  const sums = new Map<string, Row>()
  for (const report of reports) {
    const seconds = report.milliseconds / 1000
    for (const { client, user, method, prefix, ...counts } of rowsOf(report)) {
      const rowKey = JSON.stringify([client, user, method, prefix?.join()])
      const sum = sums.get(rowKey) ?? { client, user, method, prefix, ...zeroMeasures() }
      sums.set(rowKey, sum)

      sum.requests += counts.requests / seconds
      sum.bytes += counts.bytes / seconds
      sum.time += counts.microseconds / 1e6 / seconds
      sum.errors += counts.errors / seconds
      sum.watches += counts.watches
    }
  }
  return [...sums.values()]
}
