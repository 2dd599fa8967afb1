import { isNodeId, Malformed, type Membership, type MembershipChange, type NodeId } from '../../core/index.ts'
import { addressIn, diskIn, mergeContact, readContact } from './contact.ts'
import type { ChangeRefusal } from './membership-changes-codec.ts'

/** The facts against which a leader validates a change before it passes the change to its engine. */
export interface ValidationContext {
  /** The member that asked for the change. */
  readonly origin: NodeId
  /** The latest membership. The engine accepts no change until the previous one is committed. */
  readonly membership: Membership
  /** The ID of the disk with which the origin has connected to the leader, if the leader knows it. */
  readonly originDisk: string | undefined
  /** The maximum number of learners. */
  readonly learnersMax: number
  /** The host's own rules, which are applied first. See `MemberHooks.reviseChanges`. */
  readonly revise?: ReviseChanges | undefined
}

/** Returns a refusal, or the changes to make instead. `membership` is the latest one. May throw `Malformed`. */
export type ReviseChanges = (
  changes: readonly MembershipChange[],
  membership: Membership,
) => readonly MembershipChange[] | ChangeRefusal

/**
 * Checks membership changes before the leader passes them to its engine. Returns the first refusal, or else the changes
 * with their contacts completed.
 *
 * Engines do not look inside a contact (a member's metadata), so its rules are checked here. A change may give only
 * some of the fields, and completing the contact means adding the other fields from the member's existing one.
 */
export function validateChanges(
  changes: readonly MembershipChange[],
  context: ValidationContext,
): readonly MembershipChange[] | ChangeRefusal {
  const completed: MembershipChange[] = []
  try {
    const revised = context.revise?.(changes, context.membership) ?? changes
    if ('code' in revised) return revised

    const remaining = { ...context, membership: withoutRemoved(context.membership, revised) }
    for (const change of revised) {
      const result = validateChange(change, isAddition(change) ? remaining : context)
      const isRefusal = 'message' in result
      if (isRefusal) return result

      completed.push(result)
    }
    return completed
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    return { code: 'malformed', message: error.message }
  }
}

export function isAddition(
  change: MembershipChange,
): change is Extract<MembershipChange, { type: 'addVoter' | 'addLearner' }> {
  return change.type === 'addVoter' || change.type === 'addLearner'
}

/** A new member may take the address, and the place among the learners, of one that the same changes remove. */
function withoutRemoved(membership: Membership, changes: readonly MembershipChange[]): Membership {
  const stays = (member: NodeId): boolean => !changes.some(({ type, id }) => type === 'remove' && id === member)
  const contacts = Object.entries(membership.contacts).filter(([id]) => stays(id))
  return { ...membership, learners: membership.learners.filter(stays), contacts: Object.fromEntries(contacts) }
}

function validateChange(change: MembershipChange, context: ValidationContext): MembershipChange | ChangeRefusal {
  const { membership, learnersMax } = context
  switch (change.type) {
    case 'addVoter':
    case 'addLearner': {
      // A new member has no existing contact, so merging only checks the given one and puts its fields in order.
      const contact = mergeContact(undefined, change.contact)
      const problem = contactProblem(change.id, contact, context)
      if (problem !== undefined) return problem

      // A new voter is a learner until it has caught up. Such members are listed in `joining`, and do not count.
      const { learners, joining } = membership
      const learnerCount = learners.filter((id) => !joining.includes(id)).length
      if (change.type === 'addVoter' || learnerCount < learnersMax) return { ...change, contact }

      const message = `too many learners (${learnerCount}, limit ${learnersMax}): promote or remove one first`
      return { code: 'too-many-learners', message }
    }
    case 'update':
    case 'promote': {
      if (change.contact === undefined) return change

      const contact = mergeContact(membership.contacts[change.id], change.contact)
      return contactProblem(change.id, contact, context) ?? { ...change, contact }
    }
    case 'demote':
    case 'remove':
      return change
  }
}

/** Returns why member `id` must not have this contact, or undefined if it may. */
function contactProblem(id: NodeId, contact: string, context: ValidationContext): ChangeRefusal | undefined {
  if (!isNodeId(id)) return { code: 'malformed', message: `${JSON.stringify(id)} is not a valid member ID` }

  const { peerUrls, disk } = readContact(contact)
  return diskProblem(id, disk, context) ?? addressProblem(id, peerUrls, context)
}

/**
 * A member's disk ID is set only once, and only by the member itself, to the disk with which it has connected. This is
 * what later exposes a member that returns with an empty disk, and so has forgotten its votes.
 */
function diskProblem(id: NodeId, disk: string | undefined, context: ValidationContext): ChangeRefusal | undefined {
  const { contacts } = context.membership
  const registeredDisk = diskIn(contacts, id)
  const allowedDisk = registeredDisk ?? (id === context.origin ? context.originDisk : undefined)
  if (disk !== undefined && disk !== allowedDisk) {
    const message =
      registeredDisk === undefined
        ? `only member ${id} itself can set its disk ID`
        : `member ${id} is registered with another disk: if that disk is lost, remove the member and add it again`
    return { code: 'lost-disk', message }
  }
  return undefined
}

/** Each address must be a valid URL, and must not belong to another member. */
export function addressProblem(
  id: NodeId,
  peerUrls: readonly string[],
  context: Pick<ValidationContext, 'membership'>,
): ChangeRefusal | undefined {
  const { contacts } = context.membership
  const invalidUrl = peerUrls.find((url) => addressIn(url) === undefined)
  if (invalidUrl !== undefined)
    return { code: 'malformed', message: `${invalidUrl} is not http://host:port or https://host:port` }

  // Only added addresses are checked. A member keeps its existing ones, even if a faulty peer has since claimed them.
  const existing = Object.hasOwn(contacts, id) ? readContact(contacts[id]).peerUrls : []
  const added = new Set(peerUrls.filter((url) => !existing.includes(url)))
  for (const [other, text] of Object.entries(contacts)) {
    const taken = readContact(text).peerUrls.find((url) => added.has(url))
    if (taken !== undefined) return { code: 'exists', message: `${taken} is the address of member ${other}` }
  }
  return undefined
}
