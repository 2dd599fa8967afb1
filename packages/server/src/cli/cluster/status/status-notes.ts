import { printable } from 'synod/internal/core'
import type { Decoded, Member } from '../../../proto/message-types.ts'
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

/**
 * Lists each member's view, which is PBFT's word for a term, with that view's primary (leader). Members differ during a
 * change of leader or a checkpoint, or if one is Byzantine.
 */
function viewNotes(reports: readonly StatusReport[], members: readonly Member[]): string[] {
  const namesByView = new Map<string, string[]>()
  for (const report of reports) {
    const { response } = report
    if (response === undefined) continue
    const primary = response.leader === 0n ? 'no primary yet' : `primary ${titleOfMember(response.leader, members)}`
    // The window is the range of sequence numbers that PBFT may currently assign.
    const window = response.windowHigh === 0 ? '' : `, window ${response.windowLow + 1} to ${response.windowHigh}`
    const view = `view ${response.raftTerm}, ${primary}${window}`
    namesByView.set(view, [...(namesByView.get(view) ?? []), reportLabel(report)])
  }
  return linesByText(namesByView)
}

/** Lists the members' versions, which differ during an upgrade. */
function versionNotes(reports: readonly StatusReport[]): string[] {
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
  // φ (phi) is the reporter's suspicion of the peer, a number that grows while that peer is silent.
  if (phi < deadPeerPhi) return []

  const member = members.find((candidate) => candidate.id === id)
  // A member publishes its name when it first joins.
  if (member?.name === '')
    return [`${reporter} hears nothing from ${hexadecimal(id)}, which has never published its name: was it started?`]
  const measured = phi < 100 ? phi.toFixed(1) : 'above 100'
  return [`${reporter} hears nothing from ${member?.name ?? hexadecimal(id)}: it is probably down (phi ${measured})`]
}
