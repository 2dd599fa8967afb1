import { reportedFaultModel } from 'synod/internal/assembly/names'
import { majority, printable } from 'synod/internal/core'
import { hexadecimal } from '../../base/identity.ts'
import type { Member, StatusResponse } from '../../proto/message-types.ts'
import { ok, unknown, warning, type Finding } from './finding.ts'

type Status = Pick<StatusResponse, 'leader' | 'engine' | 'conditions' | 'leaderPriority' | 'roundTrips'> & {
  readonly header: { readonly memberId: bigint }
}
type ListedMember = Pick<Member, 'id' | 'name' | 'isLearner'>

/** A healthy voter, or the leader. */
interface Voter {
  readonly id: bigint
  readonly name: string
  /** Its `--leader-priority`. */
  readonly priority: number
  /** The round-trip time to its nearest quorum, in milliseconds. Infinite if it is not known. */
  readonly quorumMs: number
}

const check = 'leader placement'
const manual = '(docs/operate/regions.md)'
/** A busy machine alone can add this much to a round trip. */
const noiseMs = 10

/**
 * For `synod doctor`: reports the round-trip times between members, and whether another voter would be a better leader,
 * because it has a higher `--leader-priority` or is much nearer to a quorum.
 */
export function checkPlacement(statuses: readonly Status[], members: readonly ListedMember[]): Finding[] {
  const byId = new Map(statuses.map((status) => [status.header.memberId, status]))
  // Round-trip times in milliseconds, or Infinity if not known.
  const measured = (from: ListedMember, to: ListedMember): number =>
    (byId.get(from.id)?.roundTrips.find(({ id }) => id === to.id)?.microseconds ?? Infinity) / 1000
  // Load only ever adds to a measurement, so the lower of the two directions is the better one.
  const roundTripMs = (a: ListedMember, b: ListedMember): number =>
    a === b ? 0 : Math.min(measured(a, b), measured(b, a))

  const roundTripFindings = members.flatMap((from) => {
    const peers = members.filter((to) => to !== from && roundTripMs(from, to) < Infinity)
    const found = peers.map((to) => `${ms(roundTripMs(from, to))} to ${nameOf(to)}`).join(', ')
    return peers.length === 0 ? [] : ok(`round trips ${nameOf(from)}`, found)
  })

  // Advice on the leader needs measurements and a leader, and is given only for engines that elect one.
  const leaderStatus = statuses.find(({ leader, header }) => leader === header.memberId)
  if (
    roundTripFindings.length === 0 ||
    leaderStatus === undefined ||
    reportedFaultModel(leaderStatus.engine).isByzantine
  )
    return roundTripFindings

  const voters = members.filter(({ isLearner }) => !isLearner)
  const isUnhealthy = (voter: ListedMember): boolean =>
    leaderStatus.conditions.some(({ id, condition }) => id === voter.id && !['healthy', 'unknown'].includes(condition))
  const healthy = voters.filter((voter) => voter.id === leaderStatus.leader || !isUnhealthy(voter))
  // A voter has a quorum once a majority, counting itself, has responded.
  const quorumMsOf = (voter: ListedMember): number => {
    const nearestFirst = healthy.map((to) => roundTripMs(voter, to)).toSorted((a, b) => a - b)
    return nearestFirst[majority(voters.length) - 1] ?? Infinity
  }
  const candidates = healthy.map((voter) => ({
    id: voter.id,
    name: nameOf(voter),
    priority: byId.get(voter.id)?.leaderPriority ?? 0,
    quorumMs: quorumMsOf(voter),
  }))

  const leader = candidates.find(({ id }) => id === leaderStatus.leader)
  return leader === undefined ? roundTripFindings : [...roundTripFindings, placementOf(leader, candidates)]
}

/** Compares the leader with the other voters: first by priority, and then by the distance to a quorum. */
function placementOf(leader: Voter, voters: readonly Voter[]): Finding {
  const preferred = voters.reduce((a, b) => (b.priority > a.priority ? b : a), leader)
  if (preferred !== leader)
    return warning(
      check,
      `${leader.name} leads with priority ${leader.priority}, although ${preferred.name} has priority ${preferred.priority}`,
      `this is expected for a while after a restart, a failure or move-leader; to move it now, run synod move-leader ${preferred.name} ${manual}`,
    )

  if (leader.quorumMs === Infinity) return unknown(check, 'the round trips to a healthy quorum are not known')
  const nearest = voters.reduce((a, b) => (b.quorumMs < a.quorumMs ? b : a), leader)
  const found = `the leader ${leader.name} reaches a quorum in ${ms(leader.quorumMs)}`
  // Moving the leader is worth a warning only if it would more than halve the time.
  if (leader.quorumMs <= 2 * nearest.quorumMs + noiseMs) return ok(check, found)
  return warning(
    check,
    `${found}, but ${nearest.name} would need only ${ms(nearest.quorumMs)}`,
    `give ${nearest.name} a higher --leader-priority than ${leader.name} ${manual}`,
  )
}

function nameOf({ id, name }: ListedMember): string {
  return name === '' ? hexadecimal(id) : printable(name)
}

function ms(time: number): string {
  return `${time.toFixed(1)} ms`
}
