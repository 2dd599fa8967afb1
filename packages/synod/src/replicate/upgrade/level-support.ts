/**
 * The _cluster level_ says which of Synod's formats and rules are in force. This module reads from the members'
 * metadata which levels they support, and whether they consent to raising the level. The metadata is a list of short
 * texts, called _features_.
 *
 * Early builds know nothing of levels, and they must stop when the level is raised. So a raise is disguised as
 * something that they do know: a switch of the user's state machine to a new version. It works like this:
 *
 * - The raise is a switch to `reservedVersion`, a version number that no real machine has.
 * - A switch is valid only if most voters advertise the same _kind_ of machine, such as `sqlite`, for the new version.
 * - `reservedKinds` has a made-up kind for each level. A member consents to a level by advertising that kind for
 *   `reservedVersion`.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { newestLevel, reservedKinds, reservedVersion } from '../../machine/index.ts'
import { LevelSupport, readContact } from '../../member/index.ts'
import { isMajorityKind, kindFeature, maySwitch, versionsAmong } from './versions.ts'

/** Reads and writes the feature in which a member names the highest level that it supports. */
export const levelSupport: LevelSupport = new LevelSupport(newestLevel, levelOfEarlyBuild)

/** Early builds do not name their level. Build 467ed4c1 has level 1, and is recognized by the reserved version. */
function levelOfEarlyBuild(features: readonly string[]): number {
  return versionsAmong(features)?.includes(reservedVersion) === true ? 1 : 0
}

/** Returns the features with which a member consents to every level up to this one. */
export function consentFeaturesUpTo(level: number): string[] {
  const consented = [...reservedKinds].filter(([levelOfKind]) => levelOfKind <= level)
  return consented.map(([, kind]) => kindFeature(kind, [reservedVersion]))
}

/**
 * Returns the level to which a member consents, unless it holds the upgrade: the highest that all its peers support,
 * but at least 1.
 *
 * Consenting to more would be dangerous. A faulty member could then propose a raise to that level. A peer that supports
 * only level 1 would find the raise valid, and would stop.
 */
export function commonLevelOf(membership: Membership, self: NodeId): number {
  const peers = membersOf(membership).filter((member) => member !== self)
  const supported = peers.map((peer) => levelSupport.of(membership, peer) ?? newestLevel)
  return Math.max(1, Math.min(newestLevel, ...supported))
}

/**
 * Whether the members support a level, and most voters consent to it.
 *
 * This rule must never change. Under PBFT, each member uses it to decide whether a log entry is applied, so all
 * releases must give the same answer.
 */
export function mayRaise(membership: Membership, level: number): boolean {
  // Levels beyond the last reserved kind share that kind.
  const consent = reservedKinds.get(Math.min(level, reservedKinds.size))
  if (consent === undefined) return false

  // A member may have gone back to an early build. It must stop at the raise, and not skip it as invalid. So the raise
  // has to be a valid switch of the version by that build's rule.
  const isValidSwitch = isMajorityKind(membership, reservedVersion, consent) && maySwitch(membership, reservedVersion)

  // Build 467ed4c1 raises to level 1 by that rule alone, so this release must not demand more for level 1.
  return isValidSwitch && (level === 1 || levelSupport.mayRaise(membership, level))
}

/** How far a member is in the upgrade to this release of Synod. */
export type UpgradeStage =
  /** The member has never started. */
  | 'unknown'
  /** It runs a release with a lower level. */
  | 'outdated'
  /** It supports the newest level, but the option `holdUpgrade` withholds its consent. */
  | 'holding'
  | 'upgraded'

export function upgradeStageOf(membership: Membership, member: NodeId): UpgradeStage {
  const supported = levelSupport.of(membership, member)
  if (supported === undefined) return 'unknown'
  if (supported < newestLevel) return 'outdated'
  return isHolding(membership, member) ? 'holding' : 'upgraded'
}

/** Whether a member knows about levels, but consents to none. That is how its option `holdUpgrade` shows. */
export function isHolding(membership: Membership, member: NodeId): boolean {
  const { features } = readContact(membership.contacts[member])
  const supportsRaises = (levelSupport.of(membership, member) ?? 0) > 0
  return supportsRaises && !consentFeaturesUpTo(newestLevel).some((feature) => features.includes(feature))
}
