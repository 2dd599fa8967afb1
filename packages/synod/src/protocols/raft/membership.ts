import {
  applyMembershipSteps,
  assert,
  isJoint,
  membershipProblem,
  type Membership,
  type MembershipStep,
  type NodeId,
} from '../../core/index.ts'

// Pure functions that compute the next membership. reconfiguration.ts decides when the leader appends it. "Ongaro"
// cites the dissertation on Raft.
//
// A change of several voters goes through a _joint phase_. In that phase, a decision needs both a majority of the new
// `voters` and a majority of the old ones, which are kept in `outgoing`.

/** The reason why a change would not result in a valid membership. */
export interface Impossible {
  readonly impossible: 'joint' | 'not-joint' | 'several-voters' | 'no-voters'
  readonly message: string
}

export type NextMembership = Membership | Impossible

/**
 * A change of at most one voter (Ongaro §4.1). Any majority of the old voters intersects any majority of the new ones,
 * so the new membership can take effect immediately.
 */
export function simpleChange(membership: Membership, steps: readonly MembershipStep[]): NextMembership {
  if (isJoint(membership)) return impossible('joint', 'a joint phase is under way: it must be left first')

  const next = applyMembershipSteps(membership, steps)
  if (next.voters.length === 0) return impossible('no-voters', 'it would leave no voter')

  const changed = symmetricDifference(membership.voters, next.voters)
  if (changed.length > 1) {
    return impossible('several-voters', `${changed.join(', ')}: only one voter may change without a joint phase`)
  }
  return assertValid(next)
}

/**
 * Begins a joint phase (Ongaro §4.3). The current voters become `outgoing`, and the steps produce the new voters. With
 * `autoLeave`, the leader will end the phase by itself.
 */
export function enterJoint(
  membership: Membership,
  autoLeave: boolean,
  steps: readonly MembershipStep[],
): NextMembership {
  if (isJoint(membership)) return impossible('joint', 'a joint phase is under way already')
  if (membership.voters.length === 0) return impossible('no-voters', 'there is no voter yet')

  const next = applyMembershipSteps({ ...membership, outgoing: membership.voters, autoLeave }, steps)
  return next.voters.length === 0 ? impossible('no-voters', 'it would leave no voter') : assertValid(next)
}

/**
 * Ends a joint phase, so that the outgoing voters no longer count. The demoted ones have waited in `learnersNext`, and
 * now become learners. Any others that are not among the new voters leave the cluster.
 */
export function leaveJoint(membership: Membership): NextMembership {
  if (!isJoint(membership)) return impossible('not-joint', 'there is no joint phase')

  const learners = [...membership.learners, ...membership.learnersNext].toSorted()
  const left = { ...membership, learners, outgoing: [], learnersNext: [], autoLeave: false }
  // Applying no steps still normalizes the membership, which drops the contacts of the removed members.
  return assertValid(applyMembershipSteps(left, []))
}

/** Whether the change leads to no valid membership. */
export function isImpossible(next: NextMembership): next is Impossible {
  return 'impossible' in next
}

function impossible(why: Impossible['impossible'], message: string): Impossible {
  return { impossible: why, message }
}

function assertValid(membership: Membership): Membership {
  const reason = membershipProblem(membership)
  assert(reason === undefined, `the rules lead to sound memberships: ${reason}`)
  return membership
}

/** The nodes that are in one of the lists and not in the other. */
export function symmetricDifference(before: readonly NodeId[], after: readonly NodeId[]): NodeId[] {
  const once = [...before.filter((id) => !after.includes(id)), ...after.filter((id) => !before.includes(id))]
  return once.toSorted()
}
