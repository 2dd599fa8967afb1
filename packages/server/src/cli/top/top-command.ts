import { printable } from 'synod/internal/core'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { size } from '../../base/size.ts'
import { rpc } from '../../proto/codec.ts'
import type { Decoded } from '../../proto/message-types.ts'
import type { Client } from '../client.ts'
import { askTarget, targetsOf, titleOf } from '../cluster/targets.ts'
import type { Target, TargetOptions } from '../cluster/targets.ts'
import { keyText } from '../../terminal/key-text.ts'
import { withLocalClient } from '../local-client.ts'
import { named, printJson, printLine, printWarning, table } from '../../terminal/output.ts'
import { clusterLoad, lists, totalOf } from './cluster-load.ts'
import type { ClusterLoad, List, Measure, Row } from './cluster-load.ts'

export interface TopOptions extends TargetOptions {
  readonly sort?: Measure
  readonly limit: number
  readonly seconds: number
}

/** `member` is the member's name or, without `--cluster`, its endpoint. */
type Report = Decoded<'LoadResponse'> & { readonly member: string }
type Stored = Pick<Report, 'stored' | 'storedRevision'>

/** `synod top`: prints the heaviest sources of load on the members, and the prefixes that store the most data. */
export async function top(options: TopOptions): Promise<number> {
  const { reports, failures } = await withLocalClient(options, async (client) =>
    askMembers(client, await targetsOf(client, options), options.seconds),
  )
  const [first] = reports
  if (first === undefined) throw new CommandError(failures.join('\n'))

  const load = clusterLoad(reports, options.sort, options.limit)
  const { storedRevision } = first
  const stored = first.stored.toSorted((a, b) => b.bytes - a.bytes).slice(0, options.limit)

  if (options.json === true) printJson(asJson(reports, load, { stored, storedRevision }))
  else {
    const rates = listTables(load)
    if (reports.length > 1) rates.unshift(memberTable(reports))
    printLine([heading(reports, load, options), ...rates, storedTable({ stored, storedRevision })].join('\n\n'))
  }

  for (const failure of failures) printWarning(`a member's load is not included: ${failure}`)
  return failures.length === 0 ? exitCodes.ok : exitCodes.failed
}

/**
 * Asks all members for their load. Counting the stored keys is needed only once, so this asks one member at a time for
 * that too until one responds, and then the rest at once without it.
 */
async function askMembers(
  client: Client,
  targets: readonly Target[],
  seconds: number,
): Promise<{ reports: Report[]; failures: string[] }> {
  const reports: Report[] = []
  const failures: string[] = []
  const ask = async (target: Target, { stored }: { readonly stored: boolean }): Promise<void> => {
    const result = await askTarget(client, target, ...rpc('/etcdserverpb.Maintenance/Load', { seconds, stored }))
    if ('error' in result) {
      failures.push(`${titleOf(target)}: ${explainedFailure(result.error)}`)
      return
    }

    // Two endpoints may lead to the same member.
    const isNew = reports.every(({ header }) => header.memberId !== result.answer.header.memberId)
    if (isNew) reports.push({ ...result.answer, member: printable(target.member?.name ?? '') || titleOf(target) })
  }

  const rest: Promise<void>[] = []
  for (const target of targets) {
    if (reports.length === 0) await ask(target, { stored: true })
    else rest.push(ask(target, { stored: false }))
  }
  await Promise.all(rest)
  return { reports, failures }
}

function explainedFailure(error: string): string {
  if (error.includes('unknown method')) return 'it cannot report its load: it runs etcd, or an earlier release of Synod'
  return error.includes('permission denied') ? `${error} (synod top needs the root role)` : error
}

function heading(reports: readonly Report[], { total }: ClusterLoad, { cluster }: TopOptions): string {
  const members = reports.length === 1 ? '1 member' : `${reports.length} members`
  const hint = cluster === true ? '' : ' (--cluster asks all members)'
  return [
    `Load on ${members} in the last ${secondsOf(reports)} s${hint}`,
    `Total: ${rate(total.requests)} requests/s, ${rate(total.errors)} errors/s, ${size(Math.round(total.bytes))}/s, ` +
      `open watches: ${total.watches}`,
  ].join('\n')
}

/** The length of the longest period that a member has reported on. */
function secondsOf(reports: readonly Report[]): number {
  return Math.ceil(Math.max(...reports.map(({ milliseconds }) => milliseconds)) / 1000)
}

/** The columns that identify a row in each list. */
const nameColumns: Readonly<Record<List, readonly ('client' | 'user' | 'method' | 'prefix')[]>> = {
  sources: ['client', 'user', 'method', 'prefix'],
  clients: ['client'],
  users: ['user'],
  methods: ['method'],
  prefixes: ['prefix'],
}

const rateTitles = ['REQUESTS/S', 'ERRORS/S', 'BYTES/S', 'TIME/S', 'WATCHES']

function rateCells({ requests, errors, bytes, time, watches }: Record<Measure, number>): string[] {
  const duration = time < 1 ? `${rate(1000 * time)} ms` : `${rate(time)} s`
  return [rate(requests), rate(errors), size(Math.round(bytes)), duration, String(watches)]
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

function listTables(load: ClusterLoad): string[] {
  return lists.flatMap((list) => {
    const rows = load.rows(list)
    const head = [...nameColumns[list].map((name) => name.toUpperCase()), ...rateTitles]
    const cells = (row: Row): string[] => [
      ...nameColumns[list].map((name) => (name === 'prefix' ? prefixText(row.prefix) : row[name] || '-')),
      ...rateCells(row),
    ]
    return rows.length === 0 ? [] : table([head, ...rows.map(cells)])
  })
}

function storedTable({ stored, storedRevision }: Stored): string {
  if (storedRevision === 0) return 'The stored keys are still being counted. Run the command again to see them.'
  if (stored.length === 0) return `No keys are stored at revision ${storedRevision}.`
  const rows = stored.map(({ prefix, keys, bytes }) => [prefixText(prefix), String(keys), size(bytes)])
  return table([['PREFIX', 'KEYS', `STORED AT REVISION ${storedRevision}`], ...rows])
}

function prefixText(prefix: Uint8Array | undefined): string {
  if (prefix === undefined) return '-'
  return prefix.length === 0 ? '(all keys)' : keyText(prefix)
}

/** Formats a rate with one decimal below 10, and with none above. */
function rate(value: number): string {
  if (value > 0 && value < 0.1) return '<0.1'
  return value.toFixed(value > 0 && value < 10 ? 1 : 0)
}

function asJson(reports: readonly Report[], load: ClusterLoad, { stored, storedRevision }: Stored): object {
  const rowJson = ({ client, user, method, prefix, ...rates }: Row): object => ({
    ...Object.fromEntries(Object.entries({ client, user, method }).filter(([, name]) => name !== '')),
    ...(prefix && named('prefix', prefix)),
    ...ratesJson(rates),
  })
  return {
    members: reports.length,
    seconds: secondsOf(reports),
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
