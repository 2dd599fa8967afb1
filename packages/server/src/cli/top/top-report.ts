import { size } from '../../base/size.ts'
import type { Decoded } from '../../proto/message-types.ts'
import type { TargetOptions } from '../cluster/targets.ts'
import { keyText } from '../../terminal/key-text.ts'
import { named, table } from '../../terminal/output.ts'
import { lists, totalOf } from './cluster-load.ts'
import type { ClusterLoad, List, Measure, Row } from './cluster-load.ts'

// Formats the output of `synod top`, as tables or as JSON.

/** One member's response. `member` is its name or, without `--cluster`, its endpoint. */
export type Report = Decoded<'LoadResponse'> & { readonly member: string }

/**
 * How much data is stored. `stored` has the number of keys and bytes for each key prefix, as counted at the revision
 * `storedRevision`. That revision is 0 if the member has not yet finished counting.
 */
type StoredData = Pick<Report, 'stored' | 'storedRevision'>

/** The report as a heading and tables, with blank lines between them. */
export function asText(
  reports: readonly Report[],
  load: ClusterLoad,
  storedData: StoredData,
  options: TargetOptions,
): string {
  const perMember = reports.length > 1 ? [memberTable(reports)] : []
  const sections = [heading(reports, load, options), ...perMember, ...listTables(load), storedTable(storedData)]
  return sections.join('\n\n')
}

function heading(reports: readonly Report[], { total }: ClusterLoad, { cluster }: TargetOptions): string {
  const members = reports.length === 1 ? '1 member' : `${reports.length} members`
  const hint = cluster === true ? '' : ' (--cluster asks all members)'
  return [
    `Load on ${members} in the last ${periodSeconds(reports)} s${hint}`,
    `Total: ${rateText(total.requests)} requests/s, ${rateText(total.errors)} errors/s, ${size(Math.round(total.bytes))}/s, ` +
      `open watches: ${total.watches}`,
  ].join('\n')
}

/** The length of the longest period that a member has reported on. */
function periodSeconds(reports: readonly Report[]): number {
  return Math.ceil(Math.max(...reports.map(({ milliseconds }) => milliseconds)) / 1000)
}

/** The load is grouped in several ways, each of which is called a list. These columns identify a row in each list. */
const nameColumns: Readonly<Record<List, readonly ('client' | 'user' | 'method' | 'prefix')[]>> = {
  sources: ['client', 'user', 'method', 'prefix'],
  clients: ['client'],
  users: ['user'],
  methods: ['method'],
  prefixes: ['prefix'],
}

/** `TIME/S` is the sum of the response times per second. */
const rateTitles = ['REQUESTS/S', 'ERRORS/S', 'BYTES/S', 'TIME/S', 'WATCHES']

function rateCells({ requests, errors, bytes, time, watches }: Record<Measure, number>): string[] {
  const duration = time < 1 ? `${rateText(1000 * time)} ms` : `${rateText(time)} s`
  return [rateText(requests), rateText(errors), size(Math.round(bytes)), duration, String(watches)]
}

/** Each member's total, sorted by name. */
function memberTotals(reports: readonly Report[]): { member: string; total: ClusterLoad['total'] }[] {
  return reports
    .map((report) => ({ member: report.member, total: totalOf([report]) }))
    .toSorted((a, b) => (a.member < b.member ? -1 : 1))
}

function memberTable(reports: readonly Report[]): string {
  const rows = memberTotals(reports).map(({ member, total }) => [member].concat(rateCells(total)))
  return table([['MEMBER', ...rateTitles], ...rows])
}

/** A table for each way of grouping the load, such as by client or by user. A list without rows gets no table. */
function listTables(load: ClusterLoad): string[] {
  return lists.flatMap((list) => {
    const rows = load.rows(list)
    if (rows.length === 0) return []

    const columns = nameColumns[list]
    const titles = [...columns.map((column) => column.toUpperCase()), ...rateTitles]
    const cellsOf = (row: Row): string[] => [
      ...columns.map((column) => (column === 'prefix' ? prefixText(row.prefix) : row[column] || '-')),
      ...rateCells(row),
    ]
    return [table([titles, ...rows.map(cellsOf)])]
  })
}

function storedTable({ stored, storedRevision }: StoredData): string {
  if (storedRevision === 0) return 'The stored keys are still being counted. Run the command again to see them.'
  if (stored.length === 0) return `No keys are stored at revision ${storedRevision}.`
  const rows = stored.map(({ prefix, keys, bytes }) => [prefixText(prefix), String(keys), size(bytes)])
  return table([['PREFIX', 'KEYS', `STORED AT REVISION ${storedRevision}`], ...rows])
}

function prefixText(prefix: Uint8Array | undefined): string {
  if (prefix === undefined) return '-'
  return prefix.length === 0 ? '(all keys)' : keyText(prefix)
}

/** For example: 0, <0.1, 2.5 or 130. */
function rateText(value: number): string {
  if (value > 0 && value < 0.1) return '<0.1'

  const decimals = value > 0 && value < 10 ? 1 : 0
  return value.toFixed(decimals)
}

/** The report for `--json`. */
export function asJson(reports: readonly Report[], load: ClusterLoad, { stored, storedRevision }: StoredData): object {
  // A row has only the names by which its list is grouped. The others are empty, and are left out.
  const rowJson = ({ client, user, method, prefix, ...rates }: Row): object => ({
    ...Object.fromEntries(Object.entries({ client, user, method }).filter(([, name]) => name !== '')),
    ...(prefix && named('prefix', prefix)),
    ...ratesJson(rates),
  })
  return {
    members: reports.length,
    seconds: periodSeconds(reports),
    total: ratesJson(load.total),
    byMember: memberTotals(reports).map(({ member, total }) => Object.assign({ member }, ratesJson(total))),
    ...Object.fromEntries(lists.map((list) => [list, load.rows(list).map(rowJson)])),
    stored: stored.map(({ prefix, keys, bytes }) => ({ ...named('prefix', prefix), keys, bytes })),
    storedRevision: storedRevision === 0 ? null : storedRevision,
  }
}

function ratesJson({ requests, errors, bytes, time, watches }: Record<Measure, number>): object {
  return {
    requestsPerSecond: requests,
    errorsPerSecond: errors,
    bytesPerSecond: bytes,
    millisecondsPerSecond: 1000 * time,
    watches,
  }
}
