import type { Membership, NodeId } from './contract.ts'
import { membersOf } from './membership.ts'

/**
 * The effect of a membership change on one member. A _contact_ is the member's metadata, such as its addresses. Steps
 * are idempotent, and a contact for a non-member is ignored.
 */
export type MembershipStep =
  | { readonly id: NodeId; readonly become: 'voter'; readonly contact?: string | undefined }
  /** `joining`: the learner becomes a voter once it has caught up. */
  | { readonly id: NodeId; readonly become: 'learner'; readonly contact?: string; readonly joining?: boolean }
  | { readonly id: NodeId; readonly become: 'gone' }
  /** The member keeps its role and gets a new contact. */
  | { readonly id: NodeId; readonly become: 'same'; readonly contact: string }

/** Returns the normalized membership after these steps. It is not checked for validity. */
export function applyMembershipSteps(membership: Membership, steps: readonly MembershipStep[]): Membership {
  let next = membership
  for (const step of steps) {
    if (step.become !== 'same') next = move(next, step)
  }

  const contacts = { ...next.contacts }
  for (const step of steps) {
    if ('contact' in step && step.contact !== undefined) contacts[step.id] = step.contact
  }

  return normalize({ ...next, contacts })
}

/**
 * Moves a member from its old lists to its new one. During a joint phase, `outgoing` lists the old voters, who still
 * vote. If one of them is demoted, it waits in `learnersNext`, and becomes a learner only when the joint phase ends.
 */
function move(membership: Membership, step: Exclude<MembershipStep, { become: 'same' }>): Membership {
  const { id, become } = step
  const without = (ids: readonly NodeId[]): NodeId[] => ids.filter((other) => other !== id)
  const moved = {
    ...membership,
    voters: without(membership.voters),
    learners: without(membership.learners),
    learnersNext: without(membership.learnersNext),
    joining: without(membership.joining),
  }

  if (become === 'voter') moved.voters.push(id)
  if (become !== 'learner') return moved

  if (membership.outgoing.includes(id)) moved.learnersNext.push(id)
  else moved.learners.push(id)
  if (step.joining === true) moved.joining.push(id)
  return moved
}

/** Sorts the lists, and drops the contacts of non-members. */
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
