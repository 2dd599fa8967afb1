/**
 * Which versions of the user's machine the members advertise, and whether the cluster may switch to one. A member
 * advertises through _features_, which are short texts in its metadata (`contacts`). The _kind_ of a version is how it
 * stores its state, such as `sqlite`.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { reservedVersion, type MachineCode } from '../../machine/index.ts'
import { readContact } from '../../member/index.ts'
import { nameIn } from '../names.ts'

const prefix = 'versions:'
/** How many migrations a member advertises. Its metadata has a size limit, and a cluster rarely skips a version. */
const migrationsMax = 16

/** The feature with which a member advertises the versions of the machine that it can run. */
export function versionsFeature(versions: readonly number[]): string {
  return prefix + versions.join(',')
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
  return newest.map(([version, sum]) => `migration:${kinds.get(version)}:${version}:${sum}`)
}

/** Returns undefined if the features list no versions. */
export function versionsAmong(features: readonly string[]): number[] | undefined {
  const feature = features.find((candidate) => candidate.startsWith(prefix))
  return feature === undefined ? undefined : (feature.match(/\d+/g) ?? []).map(Number)
}

/**
 * Whether most voters advertise this kind for a version. A switch needs that, because it stops the members with another
 * kind. Under PBFT this decides which entries are applied, so the rule must never change.
 */
export function isMajorityKind({ voters, contacts }: Membership, version: number, kind: string): boolean {
  const isListed = (feature: string): boolean => {
    const [name, advertisedKind, versions = ''] = feature.split(':')
    return name === 'kind' && advertisedKind === kind && versions.split(',').includes(String(version))
  }

  const supporters = voters.filter((voter) => readContact(contacts[voter]).features.some(isListed))
  return 2 * supporters.length > voters.length
}

/**
 * Returns the versions that a member advertises. `unknown`: it has never started. `old-release`: it runs a Synod
 * release that has only version 0, and cannot read the operation that switches versions.
 */
function advertised({ contacts }: Membership, member: NodeId): readonly number[] | 'unknown' | 'old-release' {
  const { disk, features } = readContact(contacts[member])
  return versionsAmong(features) ?? (disk === undefined ? 'unknown' : 'old-release')
}

export function hasStarted(membership: Membership, member: NodeId): boolean {
  return advertised(membership, member) !== 'unknown'
}

/** Returns the newest version of the machine that any member advertises. */
export function newestVersionOf(membership: Membership): number {
  const versions = membersOf(membership)
    .flatMap<number | string>((member) => advertised(membership, member))
    .filter((version) => typeof version === 'number')

  // The reserved version stands for a cluster level, and not for the user's machine.
  return versions.reduce((newest, version) => (version === reservedVersion ? newest : Math.max(newest, version)), 0)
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
    if (typeof versions === 'string') return versions === 'old-release'

    const isVoter = membership.voters.includes(member) || membership.outgoing.includes(member)
    return isVoter && !versions.includes(version)
  })
}

/**
 * Whether the cluster may switch to a version. A voter that has never started does not prevent that, so that a new
 * cluster needs only a majority. Under PBFT this decides which entries are applied, so the rule must never change.
 */
export function maySwitch(membership: Membership, version: number): boolean {
  if (blockersOf(membership, version).length > 0) return false
  return 2 * supportersOf(membership, version).length > membership.voters.length
}

/**
 * Describes the first migration after `current` and up to `target` whose text differs on another voter, if there is
 * one. Voters that advertise no migrations do not count. Nor do those with another kind of machine, which stop at the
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

    const name = `migration:${code.kinds.get(version)}:${version}:`
    const isOther = (feature: string): boolean => feature.startsWith(name) && feature !== `${name}${sum}`
    const others = voters.filter((voter) => voter !== self && readContact(contacts[voter]).features.some(isOther))
    if (others.length === 0) continue

    const names = others.map(nameIn).join(', ')
    return `the migration to version ${version} differs between ${nameIn(self)} and ${names}: deploy the same build to all members`
  }
  return undefined
}
