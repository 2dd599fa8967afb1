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
  deadPeerPhi,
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

// The `synod status` command. Its output is a table with one row for each member, and notes below the table.
//
// Some fields of a member's status response need explaining:
//
// - `leader` is the leader's ID, or 0 if the member knows no leader.
// - `engine` is the consensus protocol, such as Raft or PBFT. etcd leaves it empty, like all of Synod's own fields.
// - `windowLow` and `windowHigh` bound the sequence numbers that PBFT may currently assign. Other engines report 0.
// - `phis` has the member's suspicion (φ) of each peer, a number that grows while that peer is silent.

/**
 * The result of asking one endpoint for its status: a `response`, or an `error`. With an error, `refuses` tells whether
 * the member is running, but has rejected the request or the TLS handshake. `name` is the member's name, if known.
 */
interface Report extends MemberStatus {
  readonly name: string | undefined
}

/**
 * `synod status`: asks each member for its status, and prints a table with notes on versions, problems and the quorum.
 * It works without a quorum. Exits with 1 if a member does not respond.
 */
export async function status(options: TargetOptions): Promise<number> {
  const { reports, members } = await withLocalClient(options, async (client) => {
    const targets = await targetsOf(client, options)
    const answers = await Promise.all(targets.map(async (target) => askReport(client, target)))
    return { reports: answers, members: await askMemberList(client, targets, answers) }
  })
  const namedReports = reports.map((report) => ({ ...report, name: nameOf(report, members) }))

  if (options.json === true)
    printJson({ endpoints: namedReports.map(reportJson), missing: absentMembers(namedReports, members) })
  else {
    const rows = namedReports.map((report) => reportRow(report, whyNoStatus(report, namedReports, members)))
    printLine([table([columnsOf(namedReports), ...rows]), ...notes(namedReports, members)].join('\n'))
  }

  return reports.every(({ response }) => response !== undefined) ? exitCodes.ok : exitCodes.failed
}

async function askReport(client: LocalClient, { address, member }: Target): Promise<Report> {
  // A member has an empty name until it has started for the first time.
  const name = member === undefined ? undefined : member.name || hexadecimal(member.id)

  if (address !== undefined) return { name, ...(await askStatus(client, address)) }
  return { name, url: undefined, response: undefined, error: whyNoAddress(member) }
}

/** Gets the member list, for the names, from an endpoint that has responded. */
async function askMemberList(
  client: Client,
  targets: readonly Target[],
  reports: readonly Report[],
): Promise<readonly Member[]> {
  // With `--cluster`, the targets already come from the member list.
  const known = targets.flatMap(({ member }) => member ?? [])
  if (known.length > 0) return known

  // A member under repair may refuse this request, although it has reported its status.
  const answered = targets.filter((_, i) => reports[i]?.response !== undefined)
  for (const target of answered) {
    const list = await askTarget(client, target, ...rpc('/etcdserverpb.Cluster/MemberList'))
    if (!('error' in list)) return list.answer.members
  }
  return []
}

/** Returns the member's name from the member list, or else the name that the report already has. */
function nameOf(report: Report, members: readonly Member[]): string | undefined {
  const member = findMember(report, members)
  return member === undefined || member.name === '' ? report.name : member.name
}

/** Finds a report's member by the ID in its response, or by its URL if it did not respond. */
function findMember({ url, response }: Report, members: readonly Member[]): Member | undefined {
  if (response !== undefined) return members.find(({ id }) => id === response.header.memberId)
  return url === undefined ? undefined : members.find(({ clientUrls }) => clientUrls.includes(url))
}

/** One entry of the `--json` output. A field that the member does not report, such as `engine` with etcd, is null. */
function reportJson({ url: endpoint, name, response, error, refuses = false }: Report): object {
  if (response === undefined) return { endpoint: endpoint ?? null, error, refuses }

  return {
    endpoint,
    ...(name === undefined ? {} : { name }),
    id: hexadecimal(response.header.memberId),
    clusterId: hexadecimal(response.header.clusterId),
    leader: response.leader === 0n ? null : hexadecimal(response.leader),
    leads: response.leader === response.header.memberId,
    isLearner: response.isLearner,
    engine: response.engine === '' ? null : response.engine,
    term: response.raftTerm,
    index: response.raftIndex,
    applied: response.raftAppliedIndex,
    // The range of sequence numbers that PBFT may currently order.
    ...(response.windowHigh === 0 ? {} : { window: { first: response.windowLow + 1, last: response.windowHigh } }),
    revision: response.header.revision,
    size: response.dbSize,
    version: response.version,
    synod: response.synodVersion === '' ? null : response.synodVersion,
    phi: Object.fromEntries(response.phis.map(({ id, phi }) => [hexadecimal(id), phi])),
    // `tolerance` is the number of failures that the cluster can still survive, and `conditions` has each member's
    // health. etcd and older Synod releases report neither.
    tolerance: response.conditions.length === 0 ? null : response.tolerance,
    conditions: Object.fromEntries(response.conditions.map(({ id, condition }) => [hexadecimal(id), condition])),
    errors: response.errors,
  }
}

function columnsOf(reports: readonly Report[]): string[] {
  // Engines have different words for a leader's period of office, such as Raft's "term" and PBFT's "view".
  const { terms: vocabulary } = faultModelIn(reports)
  const termHeading = vocabulary.term.toUpperCase()
  return ['MEMBER', 'ENDPOINT', 'ROLE', termHeading, 'APPLIED', 'REVISION', 'SIZE']
}

/** The properties of the cluster's engine, such as its vocabulary, according to the first member that responded. */
function faultModelIn(reports: readonly Report[]): FaultModel {
  const firstResponse = reports.find(({ response }) => response !== undefined)?.response
  return reportedFaultModel(firstResponse?.engine)
}

/** The reasons why a member may report no status. The table shows the key, and the notes show the text. */
const noStatusTexts = {
  refuses: 'refuses',
  waiting: 'is running, but cannot check permissions yet',
  untrusted: 'is running, but this command does not trust it',
  unreachable: 'is running, since its peers hear from it, but cannot be reached from here',
  silent: 'does not respond',
} as const

function whyNoStatus(
  { url = '', error = '', refuses }: Report,
  reports: readonly Report[],
  members: readonly Member[],
): keyof typeof noStatusTexts {
  if (isWaitingForQuorum(error)) return 'waiting'
  if (refuses === true) return isUntrusted(error) ? 'untrusted' : 'refuses'
  const isHeard = members.some(({ id, clientUrls }) => clientUrls.includes(url) && isHeardByPeers(id, reports))
  return isHeard ? 'unreachable' : 'silent'
}

/** One row of the table. For a member without a status, `noStatusReason` takes the place of the role. */
function reportRow(report: Report, noStatusReason: string): string[] {
  const { url: endpoint = '-', response } = report
  if (response === undefined) return [reportLabel(report), endpoint, noStatusReason, '-', '-', '-', '-']

  const { header, raftTerm, raftIndex, raftAppliedIndex, dbSize } = response
  // Shows how many of the committed entries are applied, such as "95 of 100" if the member lags.
  const applied = raftAppliedIndex === raftIndex ? String(raftIndex) : `${raftAppliedIndex} of ${raftIndex}`
  return [
    reportLabel(report),
    endpoint,
    roleOf(response),
    String(raftTerm),
    applied,
    String(header.revision),
    size(dbSize),
  ]
}

function reportLabel({ name, response }: Report): string {
  return name ?? (response === undefined ? '-' : hexadecimal(response.header.memberId))
}

function roleOf({ header, leader, isLearner, engine }: StatusResponse): string {
  const { leader: leaderWord, follower: followerWord } = reportedFaultModel(engine).terms
  if (leader === header.memberId) return leaderWord
  if (leader === 0n) return `no ${leaderWord}`
  return isLearner ? 'learner' : followerWord
}

/** The lines below the table: versions and problems. */
function notes(reports: readonly Report[], members: readonly Member[]): string[] {
  const withoutStatus = reports.flatMap((report) => {
    if (report.error === undefined) return []
    const reason = noStatusTexts[whyNoStatus(report, reports, members)]
    return `${report.name ?? report.url ?? '-'} ${reason}: ${report.error}`
  })
  const unhealthy = reports.flatMap((report) => {
    const errors = report.response?.errors ?? []
    return errors.map((error) => `${reportLabel(report)} reports: ${withMemberNames(error, members).trimEnd()}`)
  })
  const deadPeers = reports.flatMap((report) => {
    const peers = report.response?.phis ?? []
    return peers.flatMap((peer) => deadPeerNote(reportLabel(report), peer, members))
  })
  const waiting = reports
    .filter(({ error = '' }) => isWaitingForQuorum(error))
    .map(({ name, url }) => `${name ?? url ?? '-'} is waiting for a quorum: ${waitingAdvice}`)

  const problems = [...withoutStatus, ...waiting, ...unhealthy, ...deadPeers, ...quorumNote(reports, members)]

  const pbftNotes = faultModelIn(reports).isByzantine
    ? [...viewNotes(reports, members), `missing: ${absentMembers(reports, members).join(', ') || 'none'}`]
    : []

  // A blank line separates the notes from the table.
  const lines = [...versionNotes(reports), ...pbftNotes, ...problems]
  return lines.map((line, i) => `${i === 0 ? '\n' : ''}${printable(line)}`)
}

/** Says whether the cluster has a quorum. Members that were not asked may be running, so the advice is conditional. */
function quorumNote(reports: readonly Report[], members: readonly Member[]): string[] {
  const clusterIds = new Set(reports.flatMap(({ response }) => response?.header.clusterId ?? []))
  if (clusterIds.size > 1)
    return ['these members belong to different clusters: run `synod doctor` with the same --endpoints']

  const { isLost, running, repairing, voters, needed } = quorumOf(reports, members)
  // A voter that has lost data is `repairing`: it cannot vote until a quorum of the other voters has repaired it. If
  // fewer than a quorum of the voters are intact, the repair can never finish.
  if (repairing > 0 && voters - repairing < needed) {
    const advice = stalledRepairAdvice(faultModelIn(reports))
    return [`no quorum, because ${repairing} of ${voters} voters cannot vote until repaired: ${advice}`]
  }

  // If no member has responded, this machine's own connection may be at fault, so the quorum is not declared lost.
  const anyResponded = reports.some(({ response }) => response !== undefined)
  if (!isLost || !anyResponded) return toleranceNote(reports, members)

  const hint = askAllHint(reports, members)
  return [
    ...(reportedHealth(reports, members)?.reasons ?? []),
    `no quorum found: ${running} of ${voters} voters known to be running, ${needed} needed${hint}`,
    `If the others are down: ${lostQuorumAdvice}`,
  ]
}

/** Suggests `--cluster` if some members were not asked. */
function askAllHint(reports: readonly Report[], members: readonly Member[]): string {
  return reports.length < members.length ? ' (--cluster asks all members)' : ''
}

/** Says how many more members may fail, if the members report that. */
function toleranceNote(reports: readonly Report[], members: readonly Member[]): string[] {
  const health = reportedHealth(reports, members)
  if (health === undefined) return []

  // `tolerance` is the number of further failures that the cluster survives. It is negative once there are too many.
  const { tolerance, unknown: votersOfUnknownHealth, reasons } = health
  const hasUnhealthyVoters = reasons.length > 0
  const why = hasUnhealthyVoters ? `: ${reasons.join('; ')}` : ''

  if (tolerance < 0) return [`no quorum can store writes${why}`]
  if (tolerance === 0) {
    const { voters, needed } = quorumOf(reports, members)
    const tooFewVoters = voters === needed ? `: it has only ${voters} ${voters === 1 ? 'voter' : 'voters'}` : ''
    return [`the cluster tolerates no failures${hasUnhealthyVoters ? why : tooFewVoters}`]
  }

  // For example, "1 failure" or "2 more failures".
  const failures = `${tolerance} ${hasUnhealthyVoters ? 'more ' : ''}${tolerance === 1 ? 'failure' : 'failures'}`
  if (votersOfUnknownHealth.length === 0) return [`the cluster tolerates ${failures}${why}`]

  // Members of older releases do not tell their peers how they are, so the tolerance is only an upper bound.
  return [
    `the cluster tolerates at most ${failures}${why}`,
    `not upgraded, so their health is unknown: ${votersOfUnknownHealth.join(', ')}${askAllHint(reports, members)}`,
  ]
}

/**
 * Lists each member's view, which is PBFT's word for a term, with that view's primary (leader). Members differ during a
 * change of leader or a checkpoint, or if one is Byzantine.
 */
function viewNotes(reports: readonly Report[], members: readonly Member[]): string[] {
  const namesByView = new Map<string, string[]>()
  for (const report of reports) {
    const { response } = report
    if (response === undefined) continue
    const primary = response.leader === 0n ? 'no primary yet' : `primary ${titleOfMember(response.leader, members)}`
    const window = response.windowHigh === 0 ? '' : `, window ${response.windowLow + 1} to ${response.windowHigh}`
    const view = `view ${response.raftTerm}, ${primary}${window}`
    namesByView.set(view, [...(namesByView.get(view) ?? []), reportLabel(report)])
  }
  return linesByText(namesByView)
}

/** Names the members that do not respond to this command, and those that most of the other members cannot hear. */
function absentMembers(reports: readonly Report[], members: readonly Member[]): string[] {
  const silent = reports.filter(
    (report) => report.response === undefined && whyNoStatus(report, reports, members) === 'silent',
  )
  const unheard = members.filter(({ id }) => isUnheardByMost(id, reports))

  const names = new Set([
    ...silent.map(({ name, url }) => name ?? url ?? '-'),
    ...unheard.map(({ id }) => titleOfMember(id, members)),
  ])
  return [...names]
}

/** Whether most of the other members consider this one dead. One member's word is not enough, because it may lie. */
function isUnheardByMost(id: bigint, reports: readonly Report[]): boolean {
  const responses = reports.flatMap(({ response }) => response ?? [])
  const others = responses.filter(({ header }) => header.memberId !== id)
  const notHearing = others.filter(({ phis }) => phis.some((peer) => peer.id === id && peer.phi >= deadPeerPhi))
  return notHearing.length > others.length / 2
}

/** Lists the members' versions, which differ during an upgrade. */
function versionNotes(reports: readonly Report[]): string[] {
  const namesByVersion = new Map<string, string[]>()
  for (const report of reports) {
    const { response } = report
    if (response === undefined) continue
    const synod = response.synodVersion === '' ? '' : `Synod ${response.synodVersion} with ${response.engine}, `
    const version = `${synod}etcd API ${response.version}`
    namesByVersion.set(version, [...(namesByVersion.get(version) ?? []), reportLabel(report)])
  }
  return linesByText(namesByVersion)
}

/** One line for each text. It names the members that it applies to, unless all have the same text. */
function linesByText(namesByText: ReadonlyMap<string, readonly string[]>): string[] {
  if (namesByText.size === 1) return [...namesByText.keys()]
  return [...namesByText].map(([text, names]) => `${names.join(', ')}: ${text}`)
}

/** Returns a note if the member `reporter` considers this peer dead, and nothing otherwise. */
function deadPeerNote(reporter: string, { id, phi }: Decoded<'synod.PeerPhi'>, members: readonly Member[]): string[] {
  if (phi < deadPeerPhi) return []

  const member = members.find((candidate) => candidate.id === id)
  // A member publishes its name when it first joins.
  if (member?.name === '')
    return [`${reporter} hears nothing from ${hexadecimal(id)}, which has never published its name: was it started?`]
  const measured = phi < 100 ? phi.toFixed(1) : 'above 100'
  return [`${reporter} hears nothing from ${member?.name ?? hexadecimal(id)}: it is probably down (phi ${measured})`]
}
