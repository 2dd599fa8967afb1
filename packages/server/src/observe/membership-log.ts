import { membersOf } from 'synod/internal/core'
import type { Logger, Membership, NodeId } from 'synod/internal/core'
import { readContact } from 'synod/internal/member'

/** Returns the name by which the log refers to a member. It searches the memberships in order. */
type TitleOf = (id: NodeId, ...memberships: readonly Membership[]) => string

/** Logs a line for each difference between two memberships. */
export function logMembershipChanges(log: Logger, before: Membership, after: Membership, titleOf: TitleOf): void {
  const oldIds = membersOf(before)
  const newIds = membersOf(after)
  for (const id of new Set([...oldIds, ...newIds])) {
    const title = titleOf(id, after, before)
    // A member's "contact" is the name and the URLs that the membership stores for it.
    const oldContact = readContact(before.contacts[id])
    const newContact = readContact(after.contacts[id])
    const oldUrls = oldContact.peerUrls.join()
    const newUrls = newContact.peerUrls.join()
    // A removed member has only its old URLs.
    const fields = { member: id, peerUrls: newUrls === '' ? oldUrls : newUrls }
    const isLearner = after.learners.includes(id)

    if (!newIds.includes(id)) {
      log.info(`removed member ${title}`, fields)
    } else if (!oldIds.includes(id)) {
      // A new voter is listed as a learner until it has caught up, and is marked as `joining` meanwhile.
      const role = isLearner && !after.joining.includes(id) ? 'learner' : 'voter'
      log.info(`added member ${title} as a ${role}`, fields)
    } else {
      const oldTitle = titleOf(id, before)
      // A member that first publishes the name by which the log already knows it has not been renamed.
      const isRenamed = oldContact.name !== newContact.name && oldTitle !== title
      if (isRenamed) log.info(`member ${oldTitle} is now named ${title}`, fields)
      if (before.learners.includes(id) && !isLearner) log.info(`promoted member ${title} to voter`, fields)
      if (oldUrls !== newUrls) log.info(`changed the peer URLs of member ${title}`, fields)
    }
  }
}
