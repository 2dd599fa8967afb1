/**
 * Which cluster levels the members support, and whether they consent to raising the level.
 *
 * A raise is encoded so that builds without levels can read it: they take it for a switch of the user's machine to
 * `reservedVersion`. Such a switch needs most voters to publish the same _kind_ of machine for the version. A member
 * therefore consents to a level by publishing that level's entry of `reservedKinds` as its kind for `reservedVersion`.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { newestLevel, reservedKinds, reservedVersion } from '../../machine/index.ts'
import { LevelSupport, readContact } from '../../member/index.ts'
import { isMajorityKind, kindFeature, maySwitch, versionsAmong } from './versions.ts'

/** Reads a member's level. The release with level 1 (build 467ed4c1) names none, but lists the reserved version. */
export const levelSupport: LevelSupport = new LevelSupport(newestLevel, (features) =>
  versionsAmong(features)?.includes(reservedVersion) === true ? 1 : 0,
)

/** Returns the features with which a member consents to every level up to this one. */
export function consentFeaturesUpTo(level: number): string[] {
  const consented = [...reservedKinds].filter(([reached]) => reached <= level)
  return consented.map(([, kind]) => kindFeature(kind, [reservedVersion]))
}

/**
 * The level to which a member consents unless it holds the upgrade: the highest that all its peers support, but at least
 * 1. If it consented to more, a peer that supports only level 1 would accept a faulty member's raise, and stop at it.
 */
export function commonLevelOf(membership: Membership, self: NodeId): number {
  const peers = membersOf(membership).filter((member) => member !== self)
  const supported = peers.map((peer) => levelSupport.of(membership, peer) ?? newestLevel)
  return Math.max(1, Math.min(newestLevel, ...supported))
}

/**
 * Whether the members support a level, and most voters do not hold the upgrade. Under PBFT this decides which entries are
 * applied, so the rule must never change.
 *
 * A member that has gone back to an earlier build must stop at a raise, and not skip it as invalid. So a raise must
 * also satisfy the rule by which those builds accept a switch of the version (`isAdmitted`).
 */
export function mayRaise(membership: Membership, level: number): boolean {
  const consent = reservedKinds.get(Math.min(level, reservedKinds.size))
  if (consent === undefined) return false

  const isAdmitted = isMajorityKind(membership, reservedVersion, consent) && maySwitch(membership, reservedVersion)
  // The release with level 1 raises to that level by this rule alone, so no more may be required for it.
  return isAdmitted && (level === 1 || levelSupport.mayRaise(membership, level))
}

/** What a member has published about its Synod release. `unknown`: it has never started. */
export type UpgradeStage = 'unknown' | 'outdated' | 'holding' | 'upgraded'

export function upgradeStageOf(membership: Membership, member: NodeId): UpgradeStage {
  const supported = levelSupport.of(membership, member)
  if (supported === undefined) return 'unknown'
  if (supported < newestLevel) return 'outdated'
  return isHolding(membership, member) ? 'holding' : 'upgraded'
}

/** Whether a member could take part in a raise, but has the option `holdUpgrade`. */
export function isHolding(membership: Membership, member: NodeId): boolean {
  const { features } = readContact(membership.contacts[member])
  const supportsRaises = (levelSupport.of(membership, member) ?? 0) > 0
  return supportsRaises && !consentFeaturesUpTo(newestLevel).some((feature) => features.includes(feature))
}
