import { printable } from 'synod/internal/core'
import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { FaultModel } from 'synod/internal/core'
import { rpc } from '../../proto/codec.ts'
import type { Decoded, Member, StatusResponse } from '../../proto/message-types.ts'
import type { Client } from '../client.ts'
import { exitCodes } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { withLocalClient } from '../local-client.ts'
import type { LocalClient } from '../local-client.ts'
import {
  askStatus,
  isHeardByPeers,
  isUntrusted,
  isWaitingForQuorum,
  lostQuorumAdvice,
  phiOfTheDead,
  quorumOf,
  reportedHealth,
  stalledRepairAdvice,
  titleOfMember,
  waitingAdvice,
  withMemberNames,
} from './member-status.ts'
import type { MemberStatus } from './member-status.ts'
import { printJson, printLine, table } from '../../terminal/output.ts'
import { size } from '../../base/size.ts'
import { askTarget, targetsOf, whyNoAddress } from './targets.ts'
import type { Target, TargetOptions } from './targets.ts'

interface Report extends MemberStatus {
  readonly name: string | undefined
}

export async function status(options: TargetOptions): Promise<number> {
  const { reports, members } = await withLocalClient(options, async (client) => {
    const targets = await targetsOf(client, options)
    const answers = await Promise.all(targets.map(async (target) => ask(client, target)))
    return { reports: answers, members: await membersBehind(client, targets, answers) }
  })
  const named = reports.map((report) => ({ ...report, name: nameOf(report, members) }))
  if (options.json === true) printJson({ endpoints: named.map(reportJson), missing: absent(named, members) })
  else
    printLine(
      [
        table([columnsOf(named), ...named.map((report) => reportRow(report, failureOf(report, named, members)))]),
        ...notes(named, members),
      ].join('\n'),
    )
  return reports.every(({ said }) => said !== undefined) ? exitCodes.ok : exitCodes.failed
}

async function ask(client: LocalClient, { address, member }: Target): Promise<Report> {
  const name = member === undefined ? undefined : member.name || hexadecimal(member.id)
  if (address !== undefined) return { name, ...(await askStatus(client, address)) }
  return { name, url: undefined, said: undefined, error: whyNoAddress(member) }
}

/** Gets the member list, for the names, from an endpoint that has responded. */
async function membersBehind(
  client: Client,
  targets: readonly Target[],
  reports: readonly Report[],
): Promise<readonly Member[]> {
  const known = targets.flatMap(({ member }) => member ?? [])
  if (known.length > 0) return known

  // A member under repair may refuse this request, although it has reported its status.
  const answered = targets.filter((_, i) => reports[i]?.said !== undefined)
  for (const target of answered) {
    const list = await askTarget(client, target, ...rpc('/etcdserverpb.Cluster/MemberList'))
    if (!('error' in list)) return list.answer.members
  }
  return []
}

/** Looks up the name by the reported ID, or by address if the member did not respond. */
function nameOf({ url: endpoint, name, said }: Report, members: readonly Member[]): string | undefined {
  const member = members.find(({ id, clientUrls }) =>
    said === undefined ? endpoint !== undefined && clientUrls.includes(endpoint) : id === said.header.memberId,
  )
  return member === undefined || member.name === '' ? name : member.name
}

function reportJson({ url: endpoint, name, said, error, refuses = false }: Report): object {
  if (said === undefined) return { endpoint: endpoint ?? null, error, refuses }
  return {
    endpoint,
    ...(name === undefined ? {} : { name }),
    id: hexadecimal(said.header.memberId),
    clusterId: hexadecimal(said.header.clusterId),
    leader: said.leader === 0n ? null : hexadecimal(said.leader),
    leads: said.leader === said.header.memberId,
    isLearner: said.isLearner,
    // etcd does not report it.
    engine: said.engine === '' ? null : said.engine,
    term: said.raftTerm,
    index: said.raftIndex,
    applied: said.raftAppliedIndex,
    ...(said.windowHigh === 0 ? {} : { window: { first: said.windowLow + 1, last: said.windowHigh } }),
    revision: said.header.revision,
    size: said.dbSize,
    version: said.version,
    // etcd does not report it.
    synod: said.synodVersion === '' ? null : said.synodVersion,
    phi: Object.fromEntries(said.phis.map(({ id, phi }) => [hexadecimal(id), phi])),
    // Neither etcd nor earlier releases report these.
    tolerance: said.conditions.length === 0 ? null : said.tolerance,
    conditions: Object.fromEntries(said.conditions.map(({ id, condition }) => [hexadecimal(id), condition])),
    errors: said.errors,
  }
}

function columnsOf(reports: readonly Report[]): string[] {
  return ['MEMBER', 'ENDPOINT', 'ROLE', faultModelIn(reports).terms.term.toUpperCase(), 'APPLIED', 'REVISION', 'SIZE']
}

function faultModelIn(reports: readonly Report[]): FaultModel {
  return reportedFaultModel(reports.find(({ said }) => said !== undefined)?.said?.engine)
}

const failureTexts = {
  refuses: 'refuses',
  waiting: 'is running, but cannot check permissions yet',
  untrusted: 'is running, but this command does not trust it',
  unreachable: 'is running, since its peers hear from it, but cannot be reached from here',
  silent: 'does not respond',
} as const

/** How to describe a member that has reported no status. */
function failureOf(
  { url = '', error = '', refuses }: Report,
  reports: readonly Report[],
  members: readonly Member[],
): keyof typeof failureTexts {
  if (isWaitingForQuorum(error)) return 'waiting'
  if (refuses === true) return isUntrusted(error) ? 'untrusted' : 'refuses'
  const isHeard = members.some(({ id, clientUrls }) => clientUrls.includes(url) && isHeardByPeers(id, reports))
  return isHeard ? 'unreachable' : 'silent'
}

function reportRow(report: Report, failure: string): string[] {
  const { url: endpoint = '-', said } = report
  if (said === undefined) return [titleOf(report), endpoint, failure, '-', '-', '-', '-']
  const { header, raftTerm, raftIndex, raftAppliedIndex, dbSize } = said
  const applied = raftAppliedIndex === raftIndex ? String(raftIndex) : `${raftAppliedIndex} of ${raftIndex}`
  return [titleOf(report), endpoint, roleOf(said), String(raftTerm), applied, String(header.revision), size(dbSize)]
}

function titleOf({ name, said }: Report): string {
  return name ?? (said === undefined ? '-' : hexadecimal(said.header.memberId))
}

function roleOf({ header, leader, isLearner, engine }: StatusResponse): string {
  const { leader: leads, follower: follows } = reportedFaultModel(engine).terms
  if (leader === header.memberId) return leads
  return leader === 0n ? `no ${leads}` : isLearner ? 'learner' : follows
}

/** The lines below the table: versions and problems. */
function notes(reports: readonly Report[], members: readonly Member[]): string[] {
  const silent = reports.flatMap((report) =>
    report.error === undefined
      ? []
      : `${report.name ?? report.url ?? '-'} ${failureTexts[failureOf(report, reports, members)]}: ${report.error}`,
  )
  const unhealthy = reports.flatMap((report) =>
    (report.said?.errors ?? []).map(
      (error) => `${titleOf(report)} reports: ${withMemberNames(error, members).trimEnd()}`,
    ),
  )
  const missed = reports.flatMap((report) =>
    (report.said?.phis ?? []).flatMap((peer) => missing(titleOf(report), peer, members)),
  )
  const waiting = reports
    .filter(({ error = '' }) => isWaitingForQuorum(error))
    .map(({ name, url }) => `${name ?? url ?? '-'} is waiting for a quorum: ${waitingAdvice}`)
  const notable = [...silent, ...waiting, ...unhealthy, ...missed, ...quorumNote(reports, members)]
  const ofViews = faultModelIn(reports).isByzantine
    ? [...views(reports, members), `missing: ${absent(reports, members).join(', ') || 'none'}`]
    : []
  return [...versions(reports), ...ofViews, ...notable].map((line, i) => `${i === 0 ? '\n' : ''}${printable(line)}`)
}

/** Members that were not asked may be running, so the advice is conditional. */
function quorumNote(reports: readonly Report[], members: readonly Member[]): string[] {
  if (new Set(reports.flatMap(({ said }) => said?.header.clusterId ?? [])).size > 1)
    return ['these members belong to different clusters: run `synod doctor` with the same --endpoints']
  const { isLost, running, repairing, voters, needed } = quorumOf(reports, members)
  if (repairing > 0 && voters - repairing < needed) {
    const advice = stalledRepairAdvice(faultModelIn(reports))
    return [`no quorum, because ${repairing} of ${voters} voters cannot vote until repaired: ${advice}`]
  }
  if (!isLost || reports.every(({ said }) => said === undefined)) return toleranceNote(reports, members)
  const hint = reports.length < members.length ? ' (--cluster asks all members)' : ''
  return [
    ...(reportedHealth(reports, members)?.reasons ?? []),
    `no quorum found: ${running} of ${voters} voters known to be running, ${needed} needed${hint}`,
    `If the others are down: ${lostQuorumAdvice}`,
  ]
}

function toleranceNote(reports: readonly Report[], members: readonly Member[]): string[] {
  const health = reportedHealth(reports, members)
  if (health === undefined) return []
  const { tolerance, unknown, reasons } = health
  const why = reasons.length === 0 ? '' : `: ${reasons.join('; ')}`
  if (tolerance < 0) return [`no quorum can store writes${why}`]
  if (tolerance === 0) {
    const { voters, needed } = quorumOf(reports, members)
    const tooFew = voters === needed ? `: it has only ${voters} ${voters === 1 ? 'voter' : 'voters'}` : ''
    return [`the cluster tolerates no failures${why || tooFew}`]
  }
  const failures = `${tolerance} ${why === '' ? '' : 'more '}${tolerance === 1 ? 'failure' : 'failures'}`
  if (unknown.length === 0) return [`the cluster tolerates ${failures}${why}`]
  const hint = reports.length < members.length ? ' (--cluster asks all members)' : ''
  return [
    `the cluster tolerates at most ${failures}${why}`,
    `not upgraded, so their health is unknown: ${unknown.join(', ')}${hint}`,
  ]
}

/** Members differ during a view change or a checkpoint, or if one is Byzantine. */
function views(reports: readonly Report[], members: readonly Member[]): string[] {
  const found = new Map<string, string[]>()
  for (const report of reports) {
    const { said } = report
    if (said === undefined) continue
    const primary = said.leader === 0n ? 'no primary yet' : `primary ${titleOfMember(said.leader, members)}`
    const window = said.windowHigh === 0 ? '' : `, window ${said.windowLow + 1} to ${said.windowHigh}`
    const view = `view ${said.raftTerm}, ${primary}${window}`
    found.set(view, [...(found.get(view) ?? []), titleOf(report)])
  }
  if (found.size === 1) return [...found.keys()]
  return [...found].map(([view, names]) => `${names.join(', ')}: ${view}`)
}

/** The members that do not respond, and those that most of the others cannot hear. A single report may be false. */
function absent(reports: readonly Report[], members: readonly Member[]): string[] {
  const silent = reports.filter(
    (report) => report.said === undefined && failureOf(report, reports, members) === 'silent',
  )
  const unheard = members.filter(({ id }) => {
    const others = reports.flatMap(({ said }) => (said === undefined || said.header.memberId === id ? [] : said))
    const deaf = others.filter(({ phis }) => phis.some((peer) => peer.id === id && peer.phi >= phiOfTheDead))
    return deaf.length > others.length / 2
  })
  const names = new Set([
    ...silent.map(({ name, url }) => name ?? url ?? '-'),
    ...unheard.map(({ id }) => titleOfMember(id, members)),
  ])
  return [...names]
}

/** During an upgrade, members differ. */
function versions(reports: readonly Report[]): string[] {
  const found = new Map<string, string[]>()
  for (const report of reports) {
    const { said } = report
    if (said === undefined) continue
    const own = said.synodVersion === '' ? '' : `Synod ${said.synodVersion} with ${said.engine}, `
    const version = `${own}etcd API ${said.version}`
    found.set(version, [...(found.get(version) ?? []), titleOf(report)])
  }
  if (found.size === 1) return [...found.keys()]
  return [...found].map(([version, names]) => `${names.join(', ')}: ${version}`)
}

function missing(by: string, { id, phi }: Decoded<'synod.PeerPhi'>, members: readonly Member[]): string[] {
  if (phi < phiOfTheDead) return []
  const member = members.find((one) => one.id === id)
  // A member publishes its name when it first joins.
  if (member?.name === '')
    return [`${by} hears nothing from ${hexadecimal(id)}, which has never published its name: was it started?`]
  const measured = phi < 100 ? phi.toFixed(1) : 'above 100'
  return [`${by} hears nothing from ${member?.name ?? hexadecimal(id)}: it is probably down (phi ${measured})`]
}
