/**
 * The user's state machine has numbered versions, and the whole cluster switches from one to the next. This module
 * finds out which versions the members have, and whether the cluster may switch.
 *
 * Each member advertises its versions through _features_: short texts, such as `versions:1,2`, in its entry of the
 * membership's `contacts`. It also advertises each version's _kind_, which is how it stores its state, such as
 * `sqlite`.
 *
 * Under PBFT, each member uses `isMajorityKind` and `maySwitch` to decide whether a log entry is applied. All releases
 * must give the same answer, so those two rules must never change.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { reservedVersion, type MachineCode } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'
import { nameOf } from '../base/names.ts'

const versionsPrefix = 'versions:'
/**
 * A member advertises only this many of its newest migrations. Metadata is limited, and clusters rarely skip versions.
 */
const migrationsMax = 16

/** The feature with which a member advertises the versions of the machine that it can run. */
export function versionsFeature(versions: readonly number[]): string {
  return versionsPrefix + versions.join(',')
}

/** The features with which a member advertises the kind of each version, such as `kind:sqlite:1,2`. */
export function kindFeatures(kinds: ReadonlyMap<number, string>): string[] {
  const versionsOf = (kind: string): number[] => [...kinds.keys()].filter((version) => kinds.get(version) === kind)
  return [...new Set(kinds.values())].map((kind) => kindFeature(kind, versionsOf(kind)))
}

export function kindFeature(kind: string, versions: readonly number[]): string {
  return `kind:${kind}:${versions.join(',')}`
}

/** The features with which a member advertises a checksum of each of its migrations. */
export function migrationFeatures({ migrations, kinds }: MachineCode): string[] {
  const newest = [...migrations].slice(-migrationsMax)
  return newest.map(([version, checksum]) => `migration:${kinds.get(version)}:${version}:${checksum}`)
}

/** Returns undefined if the features list no versions. */
export function versionsAmong(features: readonly string[]): number[] | undefined {
  const feature = features.find((candidate) => candidate.startsWith(versionsPrefix))
  return feature === undefined ? undefined : (feature.match(/\d+/g) ?? []).map(Number)
}

/**
 * Whether most voters advertise this kind for a version. A switch needs that, because members with another kind stop
 * when it happens. This rule must never change.
 */
export function isMajorityKind({ voters, contacts }: Membership, version: number, kind: string): boolean {
  const isListed = (feature: string): boolean => {
    const [name, advertisedKind, versions = ''] = feature.split(':')
    return name === 'kind' && advertisedKind === kind && versions.split(',').includes(String(version))
  }

  const supporters = voters.filter((voter) => readContact(contacts[voter]).features.some(isListed))
  return 2 * supporters.length > voters.length
}

type Advertised =
  | readonly number[]
  /** The member has never started. */
  | 'unknown'
  /** The member runs a Synod release that has only version 0, and cannot read the operation that switches versions. */
  | 'old-release'

/** Returns the versions that a member advertises, or the reason why it advertises none. */
function advertised({ contacts }: Membership, member: NodeId): Advertised {
  const { disk, features } = readContact(contacts[member])
  // Every release publishes the ID of the member's disk when it first starts.
  return versionsAmong(features) ?? (disk === undefined ? 'unknown' : 'old-release')
}

export function hasStarted(membership: Membership, member: NodeId): boolean {
  return advertised(membership, member) !== 'unknown'
}

/** Returns the newest version of the machine that any member advertises. */
export function newestVersionOf(membership: Membership): number {
  const versions = membersOf(membership).flatMap((member) => {
    const ofMember = advertised(membership, member)
    return typeof ofMember === 'string' ? [] : ofMember
  })

  // Members also list `reservedVersion`, a made-up version with which they take part in upgrades of Synod itself.
  const realVersions = versions.filter((version) => version !== reservedVersion)
  return realVersions.reduce((newest, version) => Math.max(newest, version), 0)
}

/** Returns the voters that are known to support a version. */
export function supportersOf(membership: Membership, version: number): NodeId[] {
  return membership.voters.filter((voter) => {
    const versions = advertised(membership, voter)
    if (versions === 'old-release') return version === 0
    return versions !== 'unknown' && versions.includes(version)
  })
}

/** Returns the non-voting members that would stop at a switch to this version. */
export function outdatedLearners(membership: Membership, version: number): NodeId[] {
  return membership.learners.filter((learner) => {
    const versions = advertised(membership, learner)
    return typeof versions !== 'string' && !versions.includes(version)
  })
}

/** Returns the members that prevent a switch: voters without this version, and any member that cannot read a switch. */
export function blockersOf(membership: Membership, version: number): NodeId[] {
  return membersOf(membership).filter((member) => {
    const versions = advertised(membership, member)
    if (versions === 'unknown') return false
    if (versions === 'old-release') return true

    // During a change of the membership, the `outgoing` voters of the old one still vote.
    const isVoter = membership.voters.includes(member) || membership.outgoing.includes(member)
    return isVoter && !versions.includes(version)
  })
}

/**
 * Whether the cluster may switch to a version. A voter that has never started does not prevent that, so that a new
 * cluster needs only a majority. This rule must never change.
 */
export function maySwitch(membership: Membership, version: number): boolean {
  if (blockersOf(membership, version).length > 0) return false
  return 2 * supportersOf(membership, version).length > membership.voters.length
}

/**
 * Checks that the other voters have the same migrations as this member, from the version `current` to `target`. Returns
 * a description of the first difference, or undefined if there is none.
 *
 * Voters that advertise no migrations do not count. Nor do those with another kind of machine, which stop at the
 * switch.
 */
export function migrationConflict(
  { voters, contacts }: Membership,
  self: NodeId,
  code: MachineCode,
  current: number,
  target: number,
): string | undefined {
  for (const [version, sum] of code.migrations) {
    if (version <= current || version > target) continue

    const prefix = `migration:${code.kinds.get(version)}:${version}:`
    const isOther = (feature: string): boolean => feature.startsWith(prefix) && feature !== `${prefix}${sum}`
    const others = voters.filter((voter) => voter !== self && readContact(contacts[voter]).features.some(isOther))
    if (others.length === 0) continue

    const names = others.map((id) => nameOf(id, { contacts })).join(', ')
    return `the migration to version ${version} differs between ${nameOf(self, { contacts })} and ${names}: deploy the same build to all members`
  }
  return undefined
}
