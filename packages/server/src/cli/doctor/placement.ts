import { reportedFaultModel } from 'synod/internal/assembly/names'
import { majority, printable } from 'synod/internal/core'
import { hexadecimal } from '../../base/identity.ts'
import type { Member, StatusResponse } from '../../proto/message-types.ts'
import { ok, unknown, warning, type Finding } from './finding.ts'

/** The parts of a member's status that are used here. `conditions` and `roundTrips` have one entry for each peer. */
type Status = Pick<StatusResponse, 'leader' | 'engine' | 'conditions' | 'leaderPriority' | 'roundTrips'> & {
  readonly header: { readonly memberId: bigint }
}
/** An entry of the cluster's member list. */
type ListedMember = Pick<Member, 'id' | 'name' | 'isLearner'>

/** A voter that could lead: the current leader, or any healthy voter. */
interface Candidate {
  readonly id: bigint
  readonly name: string
  /** Its `--leader-priority`. */
  readonly priority: number
  /** The round-trip time to its nearest quorum, in milliseconds. Infinite if it is not known. */
  readonly quorumMs: number
}

const checkName = 'leader placement'
const manualLink = '(docs/operate/regions.md)'
/** A busy machine alone can add this much to a round trip. */
const noiseMs = 10

/**
 * For `synod doctor`: reports the round-trip times between members, and whether another voter would be a better leader,
 * because it has a higher `--leader-priority` or is much nearer to a quorum.
 */
export function checkPlacement(statuses: readonly Status[], members: readonly ListedMember[]): Finding[] {
  const statusById: StatusById = new Map(statuses.map((status) => [status.header.memberId, status]))
  const findings = members.flatMap((member) => reportRoundTrips(member, members, statusById))

  // Advice needs measurements and a leader. It is not given for a Byzantine engine (PBFT), which elects no leader.
  const leaderStatus = statuses.find(({ leader, header }) => leader === header.memberId)
  if (findings.length === 0 || leaderStatus === undefined) return findings
  if (reportedFaultModel(leaderStatus.engine).isByzantine) return findings

  const candidates = leaderCandidates(leaderStatus, members, statusById)
  const leader = candidates.find(({ id }) => id === leaderStatus.leader)
  return leader === undefined ? findings : [...findings, judgeLeader(leader, candidates)]
}

type StatusById = ReadonlyMap<bigint, Status>

/** Lists the known round-trip times from one member to the others. Returns no finding if none is known. */
function reportRoundTrips(from: ListedMember, members: readonly ListedMember[], statusById: StatusById): Finding[] {
  const peers = members.filter((to) => to !== from && roundTripMs(from, to, statusById) < Infinity)
  if (peers.length === 0) return []

  const found = peers.map((to) => `${formatMs(roundTripMs(from, to, statusById))} to ${nameOf(to)}`).join(', ')
  return [ok(`round trips ${nameOf(from)}`, found)]
}

/** The round-trip time between two members, or Infinity if neither has reported it. */
function roundTripMs(a: ListedMember, b: ListedMember, statusById: StatusById): number {
  if (a === b) return 0

  const measuredMs = (from: ListedMember, to: ListedMember): number => {
    const measurement = statusById.get(from.id)?.roundTrips.find(({ id }) => id === to.id)
    return (measurement?.microseconds ?? Infinity) / 1000
  }
  // Both members measure the same path. Load can only add to a measurement, so the lower one is more accurate.
  return Math.min(measuredMs(a, b), measuredMs(b, a))
}

/** Returns the leader, and the voters that the leader does not know to be unhealthy. */
function leaderCandidates(leaderStatus: Status, members: readonly ListedMember[], statusById: StatusById): Candidate[] {
  const voters = members.filter(({ isLearner }) => !isLearner)
  const isUnhealthy = (voter: ListedMember): boolean =>
    leaderStatus.conditions.some(({ id, condition }) => id === voter.id && condition !== 'healthy')
  const healthy = voters.filter((voter) => voter.id === leaderStatus.leader || !isUnhealthy(voter))

  return healthy.map((voter) => {
    // The list includes the voter itself, at 0 ms. With five voters, a majority is three, so the third time counts.
    const nearestFirst = healthy.map((to) => roundTripMs(voter, to, statusById)).toSorted((a, b) => a - b)
    const quorumMs = nearestFirst[majority(voters.length) - 1] ?? Infinity
    return { id: voter.id, name: nameOf(voter), priority: statusById.get(voter.id)?.leaderPriority ?? 0, quorumMs }
  })
}

/** Compares the leader with the other candidates: first by priority, and then by the distance to a quorum. */
function judgeLeader(leader: Candidate, candidates: readonly Candidate[]): Finding {
  // Both searches start from the leader, so the leader wins a tie.
  const preferred = candidates.reduce((a, b) => (b.priority > a.priority ? b : a), leader)
  if (preferred !== leader)
    return warning(
      checkName,
      `${leader.name} leads with priority ${leader.priority}, although ${preferred.name} has priority ${preferred.priority}`,
      `this is expected for a while after a restart, a failure or move-leader; to move it now, run synod move-leader ${preferred.name} ${manualLink}`,
    )

  if (leader.quorumMs === Infinity) return unknown(checkName, 'the round trips to a healthy quorum are not known')
  const nearest = candidates.reduce((a, b) => (b.quorumMs < a.quorumMs ? b : a), leader)
  const found = `the leader ${leader.name} reaches a quorum in ${formatMs(leader.quorumMs)}`
  // Moving the leader is worth a warning only if it would more than halve the time.
  if (leader.quorumMs <= 2 * nearest.quorumMs + noiseMs) return ok(checkName, found)
  return warning(
    checkName,
    `${found}, but ${nearest.name} would need only ${formatMs(nearest.quorumMs)}`,
    `give ${nearest.name} a higher --leader-priority than ${leader.name} ${manualLink}`,
  )
}

function nameOf({ id, name }: ListedMember): string {
  return name === '' ? hexadecimal(id) : printable(name)
}

function formatMs(time: number): string {
  return `${time.toFixed(1)} ms`
}
