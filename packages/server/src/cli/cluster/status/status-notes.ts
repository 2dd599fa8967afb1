import { printable } from 'synod/internal/core'
import type { Decoded, Member, StatusResponse } from '../../../proto/message-types.ts'
import { hexadecimal } from '../../../base/identity.ts'
import { deadPeerPhi, isWaitingForQuorum, titleOfMember, withMemberNames } from '../member-status.ts'
import { waitingAdvice } from '../quorum-state.ts'
import { quorumNote } from './quorum-note.ts'
import {
  absentMembers,
  faultModelIn,
  noStatusTexts,
  reportLabel,
  whyNoStatus,
  type StatusReport,
} from './status-report.ts'

// The notes below the table of `synod status`.

/** The lines below the table: versions and problems. */
export function notes(reports: readonly StatusReport[], members: readonly Member[]): string[] {
  const lines = [...versionNotes(reports), ...pbftNotes(reports, members), ...problemNotes(reports, members)]
  // A blank line separates the notes from the table.
  return lines.map((line, i) => `${i === 0 ? '\n' : ''}${printable(line)}`)
}

/** Lists the members' versions, which differ during an upgrade. */
function versionNotes(reports: readonly StatusReport[]): string[] {
  return describeMembers(reports, ({ synodVersion, engine, version }) => {
    const synod = synodVersion === '' ? '' : `Synod ${synodVersion} with ${engine}, `
    return `${synod}etcd API ${version}`
  })
}

/**
 * Lists each member's view, which is PBFT's word for a term, with that view's primary (leader), and then the missing
 * members. Members differ during a change of leader or a checkpoint, or if one is Byzantine.
 */
function pbftNotes(reports: readonly StatusReport[], members: readonly Member[]): string[] {
  if (!faultModelIn(reports).isByzantine) return []

  const views = describeMembers(reports, ({ leader, raftTerm, windowLow, windowHigh }) => {
    const primary = leader === 0n ? 'no primary yet' : `primary ${titleOfMember(leader, members)}`
    // The window is the range of sequence numbers that PBFT may currently assign.
    const window = windowHigh === 0 ? '' : `, window ${windowLow + 1} to ${windowHigh}`
    return `view ${raftTerm}, ${primary}${window}`
  })
  return [...views, `missing: ${absentMembers(reports, members).join(', ') || 'none'}`]
}

/**
 * Describes each member that has responded. If all descriptions are equal, the result is that one line. Otherwise each
 * line begins with the members that it applies to, as in "m1, m2: etcd API 3.6.0".
 */
function describeMembers(reports: readonly StatusReport[], describe: (response: StatusResponse) => string): string[] {
  const namesByText = new Map<string, string[]>()
  for (const report of reports) {
    if (report.response === undefined) continue
    const text = describe(report.response)
    namesByText.set(text, [...(namesByText.get(text) ?? []), reportLabel(report)])
  }

  if (namesByText.size === 1) return [...namesByText.keys()]
  return [...namesByText].map(([text, names]) => `${names.join(', ')}: ${text}`)
}

function problemNotes(reports: readonly StatusReport[], members: readonly Member[]): string[] {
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

  return [...withoutStatus, ...waiting, ...unhealthy, ...deadPeers, ...quorumNote(reports, members)]
}

/** Returns a note if the member `reporter` considers this peer dead, and nothing otherwise. */
function deadPeerNote(reporter: string, { id, phi }: Decoded<'synod.PeerPhi'>, members: readonly Member[]): string[] {
  // φ (phi) is the reporter's suspicion of the peer, a number that grows while that peer is silent.
  if (phi < deadPeerPhi) return []

  const member = members.find((candidate) => candidate.id === id)
  // A member publishes its name when it first joins.
  if (member?.name === '')
    return [`${reporter} hears nothing from ${hexadecimal(id)}, which has never published its name: was it started?`]
  const measured = phi < 100 ? phi.toFixed(1) : 'above 100'
  return [`${reporter} hears nothing from ${member?.name ?? hexadecimal(id)}: it is probably down (phi ${measured})`]
}
