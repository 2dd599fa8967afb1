/**
 * Each member advertises in its metadata what its Synod release and the user's state machine support. It does so with
 * short texts called _features_, such as `versions:1,2`. This module builds that list for one member, and finds the
 * members whose release lacks a feature.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { handlersOf, reservedVersion, type MachineCode } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'
import { commandsFeature, leaderExecutionFeature, retentionFeature } from '../leader/published.ts'
import { consentFeaturesUpTo, levelSupport } from './level-support.ts'
import { codePrefix, libraryPrefix, runtimePrefix } from './libraries.ts'
import { perMembership } from './per-membership.ts'
import { kindFeatures, migrationFeatures, versionsFeature } from './versions.ts'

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
const releaseFeatures = ['notes', 'strict', 'compare', 'clock'] as const
type ReleaseFeature = (typeof releaseFeatures)[number]

/** What a member advertises that does not follow from its code alone. */
interface Offer {
  /** The versions of the machine to which the member would switch. */
  readonly versions: readonly number[]
  /** The level to which the member would raise the cluster. It is 0 if the operator has set `holdUpgrade`. */
  readonly consentedLevel: number
  /** The JavaScript runtime that the member runs on. */
  readonly runtime: string
  /** For how many milliseconds the member wants idempotency keys to be kept. */
  readonly keyRetention: number
}

/** Returns everything that a member with this code publishes. */
export function featuresOf(code: MachineCode, { versions, consentedLevel, runtime, keyRetention }: Offer): string[] {
  const { library } = code.machine
  return [
    // What the Synod release supports, and which raise of the level the member agrees to.
    ...releaseFeatures,
    levelSupport.feature,
    ...consentFeaturesUpTo(consentedLevel),

    // The versions of the machine, how each stores its state, and their migrations. `reservedVersion` is not a real
    // version. It is listed because a raise of the cluster level is recorded as a switch to it (see level-support.ts).
    versionsFeature([...versions, reservedVersion]),
    ...kindFeatures(code.kinds),
    ...migrationFeatures(code),

    // What could make members compute different results: a library such as SQLite, the runtime, and the code's
    // checksum.
    ...(library === undefined ? [] : [libraryPrefix + library]),
    runtimePrefix + runtime,
    ...code.versions.map((version) => codePrefix(version) + String(code.sums[version])),

    // What the leader needs to know: how long this member keeps idempotency keys, which commands each version has, and
    // whether its machine has the option `execution: 'leader'`.
    retentionFeature(keyRetention),
    ...code.versions.map((version) => commandsFeature(code, version)),
    ...(handlersOf(code.machine)?.runsOnLeader === true ? [leaderExecutionFeature] : []),
  ]
}

/** Maps each release feature to the members that lack it. The result is cached for each membership. */
const membersLackingEach = perMembership((membership) => {
  const membersLacking = (feature: string): NodeId[] =>
    membersOf(membership).filter((member) => {
      // `contacts` has each member's metadata.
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
