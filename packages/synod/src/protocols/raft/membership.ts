import {
  applyMembershipSteps,
  assert,
  isJoint,
  membershipProblem,
  type Membership,
  type MembershipStep,
  type NodeId,
} from '../../core/index.ts'

// Pure functions that compute the next membership (Ongaro §4). reconfiguration.ts decides when the leader appends it.
//
// A change of several voters goes through a _joint phase_, in which decisions need a majority of the new `voters` and
// one of the old ones, `outgoing`. An old voter that is demoted waits in `learnersNext` until that phase ends.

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

  const changed = difference(membership.voters, next.voters)
  if (changed.length > 1) {
    return impossible('several-voters', `${changed.join(', ')}: only one voter may change without a joint phase`)
  }
  return checked(next)
}

/**
 * C_old,new (Ongaro §4.3): the old voters become `outgoing`, and both majorities are needed until the joint phase ends.
 * With `autoLeave` the leader ends it.
 */
export function enterJoint(
  membership: Membership,
  autoLeave: boolean,
  steps: readonly MembershipStep[],
): NextMembership {
  if (isJoint(membership)) return impossible('joint', 'a joint phase is under way already')
  if (membership.voters.length === 0) return impossible('no-voters', 'there is no voter yet')

  const next = applyMembershipSteps({ ...membership, outgoing: membership.voters, autoLeave }, steps)
  return next.voters.length === 0 ? impossible('no-voters', 'it would leave no voter') : checked(next)
}

/**
 * C_new: the outgoing voters no longer count. Those that were to become learners are learners now, and the others are
 * removed.
 */
export function leaveJoint(membership: Membership): NextMembership {
  if (!isJoint(membership)) return impossible('not-joint', 'there is no joint phase')

  const learners = [...membership.learners, ...membership.learnersNext].toSorted()
  const left = { ...membership, learners, outgoing: [], learnersNext: [], autoLeave: false }
  // Applying no steps still normalizes the membership, which drops the contacts of the removed members.
  return checked(applyMembershipSteps(left, []))
}

/** Whether the change leads to no valid membership. */
export function isImpossible(next: NextMembership): next is Impossible {
  return 'impossible' in next
}

function impossible(why: Impossible['impossible'], message: string): Impossible {
  return { impossible: why, message }
}

function checked(membership: Membership): Membership {
  const reason = membershipProblem(membership)
  assert(reason === undefined, `the rules lead to sound memberships: ${reason}`)
  return membership
}

/** The nodes that are in one of the lists and not in the other. */
export function difference(before: readonly NodeId[], after: readonly NodeId[]): NodeId[] {
  const once = [...before.filter((id) => !after.includes(id)), ...after.filter((id) => !before.includes(id))]
  return once.toSorted()
}
