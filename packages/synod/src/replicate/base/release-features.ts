import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { readContact } from '../../member/index.ts'
import { perMembership } from './per-membership.ts'

/**
 * Early builds of Synod gained these abilities one at a time, so each has a feature of its own:
 *
 * - `notes`: it reads and writes notes, a kind of message between members.
 * - `strict`: it knows strict commands, which are checked for common mistakes such as modifying the state.
 * - `compare`: it responds to the note that asks for a digest of its state.
 * - `clock`: it responds to the note that asks for its wall clock.
 *
 * The list is complete. Later abilities are announced together, by one number, the _cluster level_. Every release that
 * supports level 1 has all four features.
 */
export const releaseFeatures = ['notes', 'strict', 'compare', 'clock'] as const
type ReleaseFeature = (typeof releaseFeatures)[number]

/** Maps each release feature to the members that lack it. The result is cached for each membership. */
const membersLackingEach = perMembership((membership) => {
  const membersLacking = (feature: string): NodeId[] =>
    membersOf(membership).filter((member) => {
      const { disk, features } = readContact(membership.contacts[member])
      // A member publishes the ID of its disk when it first starts.
      const hasStarted = disk !== undefined
      return hasStarted && !features.includes(feature)
    })
  return new Map(releaseFeatures.map((feature) => [feature, membersLacking(feature)]))
})

/**
 * Returns the members that are known to run a release without this feature. A member that has never started is not
 * among them.
 *
 * This rule must never change. Under PBFT, each member uses it to decide whether a log entry is applied, so all
 * releases must give the same answer.
 */
export function membersWithout(feature: ReleaseFeature, membership: Membership): readonly NodeId[] {
  return membersLackingEach(membership).get(feature) ?? []
}
