import type { Membership, NodeId } from './contract.ts'
import { membersOf } from './membership.ts'

/**
 * The effect of a membership change on one member. A voter takes part in elections and commits, while a learner only
 * receives the log. A _contact_ is the member's metadata, such as its addresses.
 *
 * Applying a step twice has the same effect as applying it once. A contact for a non-member is ignored.
 */
export type MembershipStep =
  | { readonly id: NodeId; readonly become: 'voter'; readonly contact?: string | undefined }
  /** If `joining` is true, the learner is promoted to a voter once it has caught up. */
  | { readonly id: NodeId; readonly become: 'learner'; readonly contact?: string; readonly joining?: boolean }
  | { readonly id: NodeId; readonly become: 'gone' }
  /** The member keeps its role and gets a new contact. */
  | { readonly id: NodeId; readonly become: 'same'; readonly contact: string }

/** Returns the membership after these steps, with sorted lists. The result is not checked for validity. */
export function applyMembershipSteps(membership: Membership, steps: readonly MembershipStep[]): Membership {
  let next = membership
  for (const step of steps) {
    if (step.become !== 'same') next = changeRole(next, step)
  }

  const contacts = { ...next.contacts }
  for (const step of steps) {
    if ('contact' in step && step.contact !== undefined) contacts[step.id] = step.contact
  }

  return normalize({ ...next, contacts })
}

/** Takes a member out of the lists for its old role, and puts it into those for its new role. */
function changeRole(membership: Membership, step: Exclude<MembershipStep, { become: 'same' }>): Membership {
  const { id, become } = step
  const without = (ids: readonly NodeId[]): NodeId[] => ids.filter((other) => other !== id)
  const next = {
    ...membership,
    voters: without(membership.voters),
    learners: without(membership.learners),
    learnersNext: without(membership.learnersNext),
    joining: without(membership.joining),
  }

  if (become === 'voter') {
    next.voters.push(id)
  } else if (become === 'learner') {
    // While the voters are changing, the old ones (`outgoing`) must still vote. So an old voter that is demoted waits
    // in `learnersNext`, and becomes a learner only when the change is complete.
    if (membership.outgoing.includes(id)) next.learnersNext.push(id)
    else next.learners.push(id)

    if (step.joining === true) next.joining.push(id)
  }
  return next
}

/** Sorts the lists that steps can change, which are all but `outgoing`. Drops the contacts of non-members. */
function normalize(membership: Membership): Membership {
  const members = membersOf(membership)
  return {
    voters: membership.voters.toSorted(),
    outgoing: membership.outgoing,
    learners: membership.learners.toSorted(),
    learnersNext: membership.learnersNext.toSorted(),
    autoLeave: membership.autoLeave,
    joining: membership.joining.toSorted(),
    contacts: Object.fromEntries(Object.entries(membership.contacts).filter(([id]) => members.includes(id))),
  }
}
