import { isNodeId, Malformed, type Membership, type MembershipChange, type NodeId } from '../../core/index.ts'
import { addressIn, diskIn, mergeContact, readContact } from './contact.ts'
import type { ChangeRefusal } from './membership-changes-codec.ts'

/** The facts against which a leader validates a change before it passes the change to its engine. */
export interface ValidationContext {
  /** The member that asked for the change. */
  readonly origin: NodeId
  /** The latest membership. The engine accepts no change until the previous one is committed. */
  readonly membership: Membership
  /** The origin's disk ID, as known to the leader. */
  readonly diskOf: string | undefined
  readonly learnersMax: number
}

/**
 * Validates and completes the contacts in a change. A contact is a member's metadata, such as its addresses, and is
 * opaque to engines. Returns the completed changes, or the first refusal.
 *
 * Each contact is merged with the member's existing one. No two members may share an address. Only a member itself may
 * set its disk ID, and only once.
 */
export function validateChanges(
  changes: readonly MembershipChange[],
  context: ValidationContext,
): readonly MembershipChange[] | ChangeRefusal {
  const completed: MembershipChange[] = []
  try {
    for (const change of changes) {
      const result = validateChange(change, context)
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

function validateChange(change: MembershipChange, context: ValidationContext): MembershipChange | ChangeRefusal {
  const { membership, learnersMax } = context
  switch (change.type) {
    case 'addVoter':
    case 'addLearner': {
      const contact = mergeContact(undefined, change.contact)
      const problem = contactProblem(change.id, contact, context)
      if (problem !== undefined) return problem

      // New voters that are still catching up are learners too, but do not count against the limit.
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

  const { contacts } = context.membership
  const { peerUrls, disk } = readContact(contact)
  const registeredDisk = diskIn(contacts, id)
  const allowedDisk = registeredDisk ?? (id === context.origin ? context.diskOf : undefined)
  if (disk !== undefined && disk !== allowedDisk) {
    const message =
      registeredDisk === undefined
        ? `only member ${id} itself can set its disk ID`
        : `member ${id} is registered with another disk: if that disk is lost, remove the member and add it again`
    return { code: 'lost-disk', message }
  }

  const invalidUrl = peerUrls.find((url) => addressIn(url) === undefined)
  if (invalidUrl !== undefined)
    return { code: 'malformed', message: `${invalidUrl} is not http://host:port or https://host:port` }

  // A member keeps its existing addresses, even if a faulty peer has since published the same ones.
  const existing = Object.hasOwn(contacts, id) ? readContact(contacts[id]).peerUrls : []
  const added = new Set(peerUrls.filter((url) => !existing.includes(url)))
  for (const [other, text] of Object.entries(contacts)) {
    const taken = readContact(text).peerUrls.find((url) => added.has(url))
    if (taken !== undefined) return { code: 'exists', message: `${taken} is the address of member ${other}` }
  }
  return undefined
}
