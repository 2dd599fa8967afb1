/**
 * Each member advertises in its metadata what its Synod release and its machine support, as short texts called _features_.
 * This module lists them, and reads the ones that tell the builds of cluster level 0 apart.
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
 * The features that say that this release reads and writes notes, knows strict commands, and responds to `compare` and
 * `clock` notes. Every release with cluster level 1 has all four. Newer abilities come with a cluster level, and get no
 * feature of their own.
 */
const releaseFeatures = ['notes', 'strict', 'compare', 'clock'] as const
type ReleaseFeature = (typeof releaseFeatures)[number]

interface Offer {
  /** The versions of the machine to which the member would switch. */
  readonly versions: readonly number[]
  /** The level to which it would raise the cluster. It is 0 if the member holds the upgrade. */
  readonly consentedLevel: number
  readonly runtime: string
  readonly keyRetention: number
}

/** Returns everything that a member with this code publishes. */
export function featuresOf(code: MachineCode, { versions, consentedLevel, runtime, keyRetention }: Offer): string[] {
  const { library } = code.machine
  return [
    ...releaseFeatures,
    levelSupport.feature,
    ...consentFeaturesUpTo(consentedLevel),
    // The reserved version is none of the machine's. It shows support for cluster levels: see level-support.ts.
    versionsFeature([...versions, reservedVersion]),
    ...kindFeatures(code.kinds),
    ...migrationFeatures(code),
    ...(library === undefined ? [] : [libraryPrefix + library]),
    runtimePrefix + runtime,
    ...code.versions.map((version) => codePrefix(version) + String(code.sums[version])),
    retentionFeature(keyRetention),
    ...code.versions.map((version) => commandsFeature(code, version)),
    ...(handlersOf(code.machine)?.runsOnLeader === true ? [leaderExecutionFeature] : []),
  ]
}

/** For each release feature, the members that lack it. A member that has never started has published no `disk`. */
const lacking = perMembership((membership) => {
  const without = (feature: string): NodeId[] =>
    membersOf(membership).filter((member) => {
      const { disk, features } = readContact(membership.contacts[member])
      return disk !== undefined && !features.includes(feature)
    })
  return new Map(releaseFeatures.map((feature) => [feature, without(feature)]))
})

/**
 * Returns the members that are known to run a release without this feature. One that has never started may have it.
 * Under PBFT this decides which entries are applied, so the rule must never change.
 */
export function membersWithout(feature: ReleaseFeature, membership: Membership): readonly NodeId[] {
  return lacking(membership).get(feature) ?? []
}
