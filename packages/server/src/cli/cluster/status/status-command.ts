import { rpc } from '../../../proto/codec.ts'
import type { Member } from '../../../proto/message-types.ts'
import type { Client } from '../../client.ts'
import { exitCodes } from '../../../base/exit.ts'
import { hexadecimal } from '../../../base/identity.ts'
import { withLocalClient } from '../../local-client.ts'
import type { LocalClient } from '../../local-client.ts'
import { askStatus } from '../member-status.ts'
import { printJson, printLine } from '../../../terminal/output.ts'
import { askTarget, targetsOf, whyNoAddress } from '../targets.ts'
import type { Target, TargetOptions } from '../targets.ts'
import { notes } from './status-notes.ts'
import { absentMembers, type StatusReport } from './status-report.ts'
import { statusTable } from './status-table.ts'

// `synod status`. In a member's status response, `leader` is 0 if it knows no leader. `engine` names the consensus
// protocol: etcd leaves it empty, like all of Synod's own fields.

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

  if (options.json === true) {
    printJson({ endpoints: namedReports.map(reportJson), missing: absentMembers(namedReports, members) })
  } else {
    printLine([statusTable(namedReports, members), ...notes(namedReports, members)].join('\n'))
  }

  return reports.every(({ response }) => response !== undefined) ? exitCodes.ok : exitCodes.failed
}

async function askReport(client: LocalClient, { address, member, hasResponded }: Target): Promise<StatusReport> {
  // A member has an empty name until it has started for the first time.
  const name = member === undefined ? undefined : member.name || hexadecimal(member.id)

  if (address !== undefined) return { name, hasResponded, ...(await askStatus(client, address)) }
  return { name, hasResponded, url: undefined, response: undefined, error: whyNoAddress(member) }
}

/** Gets the member list, for the names, from an endpoint that has responded. */
async function askMemberList(
  client: Client,
  targets: readonly Target[],
  reports: readonly StatusReport[],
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
function nameOf(report: StatusReport, members: readonly Member[]): string | undefined {
  const member = findMember(report, members)
  return member === undefined || member.name === '' ? report.name : member.name
}

/** Finds a report's member by the ID in its response, or by its URL if it did not respond. */
function findMember({ url, response }: StatusReport, members: readonly Member[]): Member | undefined {
  if (response !== undefined) return members.find(({ id }) => id === response.header.memberId)
  return url === undefined ? undefined : members.find(({ clientUrls }) => clientUrls.includes(url))
}

/** One entry of the `--json` output. A field that the member does not report, such as `engine` with etcd, is null. */
function reportJson({ url: endpoint, name, response, error, refuses = false }: StatusReport): object {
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
    // The member's suspicion (φ) of each peer, a number that grows while that peer is silent.
    phi: Object.fromEntries(response.phis.map(({ id, phi }) => [hexadecimal(id), phi])),
    // `tolerance` is the number of failures that the cluster can still survive, and `conditions` has each member's
    // health. etcd and older Synod releases report neither.
    tolerance: response.conditions.length === 0 ? null : response.tolerance,
    conditions: Object.fromEntries(response.conditions.map(({ id, condition }) => [hexadecimal(id), condition])),
    errors: response.errors,
  }
}
