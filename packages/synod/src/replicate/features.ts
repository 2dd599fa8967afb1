import { membersOf, type Membership, type NodeId } from '../core/index.ts'
import { readContact } from '../member/index.ts'

/** Whether no peer is known to run a release without this feature. One that has never started may have it. */
export function peersHave(feature: string, membership: Membership, self: NodeId): boolean {
  return membersOf(membership).every((member) => {
    const { disk, features } = readContact(membership.contacts[member])
    return member === self || disk === undefined || features.includes(feature)
  })
}
