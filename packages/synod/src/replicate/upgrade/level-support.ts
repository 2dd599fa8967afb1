/**
 * The _cluster level_ says which of Synod's formats and rules are in force. This module reads from the members'
 * metadata which levels they support, and whether they consent to raising the level. The metadata is a list of short
 * texts, called _features_.
 *
 * To _support_ a level is to have the code for it. To _consent_ is to agree that the cluster moves to any level that
 * all members publish. Consent has the form that release 0.5.0 reads: the member advertises a made-up _kind_ of machine
 * for `reservedVersion`, as if the raise were a switch to that version.
 *
 * @module
 */
import { present, type Membership, type NodeId } from '../../core/index.ts'
import { firstPlainLevel, newestLevel, reservedKinds, reservedVersion } from '../../machine/index.ts'
import { LevelSupport, readContact } from '../../member/index.ts'
import { blockersOf, isMajorityKind, kindFeature, maySwitch } from './versions.ts'

const levelSupport = new LevelSupport(newestLevel)

const consentKind = present(reservedKinds.get(firstPlainLevel), 'that level has a kind')
const consentFeature = kindFeature(consentKind, [reservedVersion])

/** Precedes the highest level of a member that publishes a lower one, in order to consent only that far. */
const heldLevelPrefix = 'held-level:'

/** Returns the features of a member that consents to the levels up to this one, or to none if it is 0. */
export function levelFeatures(consentedLevel: number): string[] {
  if (consentedLevel === 0) return [levelSupport.feature]
  if (consentedLevel === newestLevel) return [levelSupport.feature, consentFeature]

  // Consent names no level. Only a lower published level keeps a faulty member from using it for a higher one.
  return [new LevelSupport(consentedLevel).feature, consentFeature, `${heldLevelPrefix}${newestLevel}`]
}

/** The highest level that a member supports, or undefined if it has never started. */
export function supportedLevelOf(membership: Membership, member: NodeId): number | undefined {
  return heldLevelOf(membership, member) ?? levelSupport.of(membership, member)
}

function heldLevelOf({ contacts }: Membership, member: NodeId): number | undefined {
  const feature = readContact(contacts[member]).features.find((each) => each.startsWith(heldLevelPrefix))
  const level = Number(feature?.slice(heldLevelPrefix.length))
  return Number.isSafeInteger(level) ? level : undefined
}

/** The members whose metadata keeps `mayRaise` from allowing this level, whatever the others publish. */
export function blockersOfRaise(membership: Membership, level: number): NodeId[] {
  return [...new Set([...levelSupport.membersBelow(membership, level), ...blockersOf(membership, reservedVersion)])]
}

/**
 * Whether the cluster may be raised to a level: the members support it, and most voters consent to it.
 *
 * This rule must never change. Under PBFT, each member uses it to decide whether a log entry is applied, so all
 * releases must give the same answer, also when they replay an old log.
 */
export function mayRaise(membership: Membership, level: number): boolean {
  // Levels beyond the last reserved kind share that kind.
  const kind = reservedKinds.get(Math.min(level, reservedKinds.size))
  if (kind === undefined) return false

  const isValidSwitch = isMajorityKind(membership, reservedVersion, kind) && maySwitch(membership, reservedVersion)

  // Build 467ed4c1 published no level, and raised clusters to level 1 without that check.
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
  const supported = supportedLevelOf(membership, member)
  if (supported === undefined) return 'unknown'
  if (supported < newestLevel) return 'outdated'
  return isHolding(membership, member) ? 'holding' : 'upgraded'
}

/** Whether a member withholds its consent to its highest level. That is how its option `holdUpgrade` shows. */
export function isHolding(membership: Membership, member: NodeId): boolean {
  const supportsRaises = (levelSupport.of(membership, member) ?? 0) > 0
  return supportsRaises && (!consents(membership, member) || heldLevelOf(membership, member) !== undefined)
}

/** Whether a member consents to the levels that all members publish. */
export function consents({ contacts }: Membership, member: NodeId): boolean {
  return readContact(contacts[member]).features.includes(consentFeature)
}
