import { reportedFaultModel } from 'synod/internal/assembly/names'
import type { FaultModel } from 'synod/internal/core'
import type { Member } from '../../../proto/message-types.ts'
import { hexadecimal } from '../../../base/identity.ts'
import { deadPeerPhi, isHeardByPeers, isUntrusted, isWaitingForQuorum, titleOfMember } from '../member-status.ts'
import type { MemberStatus } from '../member-status.ts'

// What `synod status` has learned about each member, for its table, its notes and its JSON.

/**
 * The result of asking one endpoint for its status: a `response`, or an `error`. With an error, `refuses` tells whether
 * the member is running, but has rejected the request or the TLS handshake. `name` is the member's name, if known.
 */
export interface StatusReport extends MemberStatus {
  readonly name: string | undefined
  /** Whether the member has sent the member list for `--cluster`, perhaps at another URL. */
  readonly hasResponded?: boolean | undefined
}

/** The properties of the cluster's engine, such as its vocabulary, according to the first member that responded. */
export function faultModelIn(reports: readonly StatusReport[]): FaultModel {
  const firstResponse = reports.find(({ response }) => response !== undefined)?.response
  return reportedFaultModel(firstResponse?.engine)
}

/** The reasons why a member may report no status. The table shows the key, and the notes show the text. */
export const noStatusTexts = {
  refuses: 'refuses',
  waiting: 'is running, but cannot check permissions yet',
  untrusted: 'is running, but this command does not trust it',
  unreachable: 'is running, but cannot be reached from here at its client URL',
  'no address': 'was not asked',
  silent: 'does not respond',
} as const

/** Classifies a report that has no response. */
export function whyNoStatus(
  { url, error = '', refuses, hasResponded }: StatusReport,
  reports: readonly StatusReport[],
  members: readonly Member[],
): keyof typeof noStatusTexts {
  if (url === undefined) return 'no address'
  if (isWaitingForQuorum(error)) return 'waiting'
  if (refuses === true) return isUntrusted(error) ? 'untrusted' : 'refuses'

  // Nothing came from this URL. Find the member that it belongs to, and see whether the others report hearing from it.
  const isHeard = members.some(({ id, clientUrls }) => clientUrls.includes(url) && isHeardByPeers(id, reports))
  return isHeard || hasResponded === true ? 'unreachable' : 'silent'
}

/** Names a report's member in the output: by its name, or else by its ID. */
export function reportLabel({ name, response }: StatusReport): string {
  return name ?? (response === undefined ? '-' : hexadecimal(response.header.memberId))
}

/** Names the members that this command has no sign of life from, and those that most of the other members cannot hear. */
export function absentMembers(reports: readonly StatusReport[], members: readonly Member[]): string[] {
  const isAbsent = (report: StatusReport): boolean => {
    if (report.response !== undefined || report.hasResponded === true) return false

    const reason = whyNoStatus(report, reports, members)
    return reason === 'silent' || reason === 'no address'
  }
  const absent = reports.filter(isAbsent)
  const unheard = members.filter(({ id }) => isUnheardByMost(id, reports))

  const names = new Set([
    ...absent.map(({ name, url }) => name ?? url ?? '-'),
    ...unheard.map(({ id }) => titleOfMember(id, members)),
  ])
  return [...names]
}

/** Whether most of the other members consider this one dead. One member's word is not enough, because it may lie. */
function isUnheardByMost(id: bigint, reports: readonly StatusReport[]): boolean {
  const responses = reports.flatMap(({ response }) => response ?? [])
  const others = responses.filter(({ header }) => header.memberId !== id)
  // In `phis`, a member reports its suspicion of each peer, as a number φ that grows while the peer is silent.
  const notHearing = others.filter(({ phis }) => phis.some((peer) => peer.id === id && peer.phi >= deadPeerPhi))
  return notHearing.length > others.length / 2
}
