/**
 * The _cluster level_ says which of Synod's formats and rules are in force. This module reads from the members'
 * metadata which levels they support, and whether they consent to raising the level. The metadata is a list of short
 * texts, called _features_.
 *
 * To _support_ a level is to have the code for it. To _consent_ to a level is to agree that the cluster moves to it.
 *
 * Members may still run an _early build_ of Synod, from before release 0.2.0. The oldest of those know nothing of
 * levels, and yet they must stop when the level is raised. They do stop when the user's state machine switches to a
 * version that they lack. So a raise is disguised as a switch to `reservedVersion`, which no real machine has.
 *
 * Consent is disguised too. A switch is valid only if most voters advertise the same _kind_ of machine, such as
 * `sqlite`, for the new version. So `reservedKinds` has a made-up kind for each level, and a member consents to a level
 * by advertising that kind for `reservedVersion`.
 *
 * For example, suppose that a member supports level 2:
 *
 *   Its situation                  It advertises the kinds for   So it consents to
 *   all peers support level 2      levels 1 and 2                level 2
 *   a peer supports only level 1   level 1                       level 1
 *   `holdUpgrade` is set           no level                      no raise
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { newestLevel, reservedKinds, reservedVersion } from '../../machine/index.ts'
import { LevelSupport, readContact } from '../../member/index.ts'
import { isMajorityKind, kindFeature, maySwitch } from './versions.ts'

/** Reads and writes the feature in which a member names the highest level that it supports. */
export const levelSupport: LevelSupport = new LevelSupport(newestLevel)

/** Returns the features with which a member consents to every level up to this one. */
export function consentFeaturesUpTo(level: number): string[] {
  const consented = [...reservedKinds].filter(([levelOfKind]) => levelOfKind <= level)
  return consented.map(([, kind]) => kindFeature(kind, [reservedVersion]))
}

/**
 * Returns the level to which this member consents, unless its option `holdUpgrade` is set. That is the highest level
 * that all its peers support, but at least 1.
 *
 * Consenting to more would be dangerous. Suppose that this member consented to level 2 while a peer supports only
 * level 1. A faulty member could then propose a raise to level 2. The peer would find that raise valid, and would stop.
 */
export function commonLevelOf(membership: Membership, self: NodeId): number {
  const peers = membersOf(membership).filter((member) => member !== self)
  // A peer that has never started has no known level, and sets no limit.
  const supported = peers.map((peer) => levelSupport.of(membership, peer) ?? newestLevel)
  return Math.max(1, Math.min(newestLevel, ...supported))
}

/**
 * Whether the cluster may be raised to a level: the members support it, and most voters consent to it.
 *
 * This rule must never change. Under PBFT, each member uses it to decide whether a log entry is applied, so all
 * releases must give the same answer.
 */
export function mayRaise(membership: Membership, level: number): boolean {
  // Levels beyond the last reserved kind share that kind.
  const consentKind = reservedKinds.get(Math.min(level, reservedKinds.size))
  if (consentKind === undefined) return false

  // A member that has gone back to an early build must stop at the raise. That build sees the raise as a switch of the
  // version, and would just skip an invalid one. So the raise has to pass that build's two checks of a switch:
  // 1. `isMajorityKind`: most voters advertise this kind for the version.
  // 2. `maySwitch`: most voters have the version, and no member is known to prevent the switch.
  const isValidSwitch =
    isMajorityKind(membership, reservedVersion, consentKind) && maySwitch(membership, reservedVersion)

  // The third check, `levelSupport.mayRaise`, is that the members support the level. It is skipped for level 1, because
  // the early build 467ed4c1 raises to that level without it, and this release has to reach the same answer.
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
  // A member's "contact" is its encoded metadata.
  const { features } = readContact(membership.contacts[member])
  const supportsRaises = (levelSupport.of(membership, member) ?? 0) > 0
  return supportsRaises && !consentFeaturesUpTo(newestLevel).some((feature) => features.includes(feature))
}
