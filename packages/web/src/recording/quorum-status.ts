// Computes the line in the playground that says whether a cluster can still make progress, such as "Stopped: 2 of 3
// must work together, but only 1 can." Each function examines a recorded run (`record`) at the time `at`.
//
// `lookAt` returns a member's visible state (its look) at that time, or undefined if the member is down.

import type { NodeId } from 'synod/internal/core'
import { isFrozen, sides } from './faults.ts'
import type { Look } from './lens.ts'
import { isYetToStart, lookAt, type Recorded } from './recording.ts'
import { latest } from './sorted.ts'

/** How many members can work together at a moment, and how many must. */
export interface QuorumStatus {
  /** The number of voters. */
  readonly members: number
  /** The size of the largest group of honest, running voters that can reach each other. */
  readonly together: number
  /** The quorum size. */
  readonly needed: number
}

/**
 * Returns undefined if the status is not known: if the run was not simulated from a plan, if the protocol has no quorum
 * size, or while the voters change.
 */
export function quorumStatusAt(record: Recorded, at: number): QuorumStatus | undefined {
  // The lens describes the protocol to the page, and the liars are the Byzantine members.
  const { plan, lens, liars } = record
  if (plan === undefined || lens.quorum === undefined) return undefined
  if (isReconfiguringAt(record, at)) return undefined

  // A member's first startup takes a moment. It counts as running meanwhile, because it has not failed.
  const isUpOrStarting = (id: NodeId): boolean => lookAt(record, id, at) !== undefined || isYetToStart(record, id, at)
  const voters = votersAt(record, at) ?? plan.nodes
  const workingVoters = voters.filter((id) => !liars.includes(id) && isUpOrStarting(id) && !isFrozen(plan, id, at))

  const cutLinks = latest(record.cuts, at)?.links ?? new Set()
  const connectedGroups = sides(workingVoters, cutLinks)
  const together = Math.max(0, ...connectedGroups.map((group) => group.length))

  return { members: voters.length, together, needed: lens.quorum(voters.length, plan.settings) }
}

/** Whether a change of the voters is in the log, but not yet committed. */
export function isReconfiguringAt(record: Recorded, at: number): boolean {
  return membershipLook(record, at)?.isReconfiguring === true
}

/** The committed voters. Undefined if no running member reports any, as in a protocol with a fixed membership. */
export function votersAt(record: Recorded, at: number): readonly NodeId[] | undefined {
  return membershipLook(record, at)?.voters
}

/**
 * Members may disagree about the membership. This picks the one to believe: a leader, or else any that knows voters.
 */
function membershipLook(record: Recorded, at: number): Look | undefined {
  const looks = record.members.flatMap((id) => lookAt(record, id, at) ?? [])
  const withVoters = looks.filter(({ voters = [] }) => voters.length > 0)
  return withVoters.find(({ role }) => role === 'leads') ?? withVoters[0]
}

/** Whether the members can still decide anything, and how many may fail. */
export function quorumStatusText({ members, together, needed }: QuorumStatus): string {
  const rule = `${needed} of ${members} must work together`
  if (together < needed)
    return `Stopped: ${rule}, ${together === 0 ? 'but none is running' : `but only ${together} can`}.`
  if (together === needed) return `No other member may fail: ${rule}.`

  const spare = together - needed
  return `${spare === 1 ? 'One' : spare} of these ${together} may still fail.`
}
