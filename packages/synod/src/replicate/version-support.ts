import { membersOf, type Membership, type NodeId } from '../core/index.ts'
import { readContact } from '../member/index.ts'
import { nameIn } from './names.ts'

const prefix = 'versions:'
const libraryPrefix = 'library:'

/** The feature with which a member advertises the versions of the machine that it can run. */
export function versionsFeature(versions: readonly number[]): string {
  return prefix + versions.join(',')
}

/** The features with which a member advertises the kind of each version, such as `kind:sqlite:1,2`. */
export function kindFeatures(kinds: ReadonlyMap<number, string>): string[] {
  const versionsOf = (kind: string): number[] => [...kinds.keys()].filter((version) => kinds.get(version) === kind)
  return [...new Set(kinds.values())].map((kind) => `kind:${kind}:${versionsOf(kind).join(',')}`)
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
  return 2 * voters.filter((voter) => readContact(contacts[voter]).features.some(isListed)).length > voters.length
}

/**
 * Returns the versions that a member advertises. `unknown`: it has never started. `old-release`: it runs a Synod
 * release that has only version 0, and cannot read the operation that switches versions.
 */
function advertised({ contacts }: Membership, member: NodeId): readonly number[] | 'unknown' | 'old-release' {
  const { disk, features } = readContact(contacts[member])
  const feature = features.find((one) => one.startsWith(prefix))
  if (feature === undefined) return disk === undefined ? 'unknown' : 'old-release'
  return (feature.match(/\d+/g) ?? []).map(Number)
}

/** Returns the voters that are known to support a version. */
export function supportersOf(membership: Membership, version: number): NodeId[] {
  return membership.voters.filter((voter) => {
    const versions = advertised(membership, voter)
    return versions === 'old-release' ? version === 0 : versions !== 'unknown' && versions.includes(version)
  })
}

/** Returns the members that prevent a switch to this version. */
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

/** The feature with which a member advertises its machine's `library`, if it has one. */
export function libraryFeatures(library: string | undefined): string[] {
  return library === undefined ? [] : [libraryPrefix + library]
}

/** Returns undefined if the member has never started, or runs a Synod release that advertises no library. */
function libraryOf({ contacts }: Membership, member: NodeId): string | undefined {
  const { features } = readContact(contacts[member])
  return features.find((one) => one.startsWith(libraryPrefix))?.slice(libraryPrefix.length)
}

/** Lists each member's library, or returns undefined if no two are known to differ. */
export function differingLibraries(membership: Membership): string | undefined {
  const members = membersOf(membership).filter((member) => libraryOf(membership, member) !== undefined)
  if (new Set(members.map((member) => libraryOf(membership, member))).size < 2) return undefined
  return members.map((member) => `${nameIn(member)} has ${libraryOf(membership, member)}`).join('; ')
}

/** Whether the members' libraries differ in known behavior, and no member runs a release that would ignore this. */
export function hasDialects(membership: Membership): boolean {
  const started = membersOf(membership).filter((member) => advertised(membership, member) !== 'unknown')
  const dialects = new Set(started.map((member) => libraryOf(membership, member)?.replace(/^[^(]*/, '')))
  return dialects.size > 1 && !dialects.has(undefined)
}

/** Returns a sentence to append to a report of divergence, or '' if all members have the same library. */
export function libraryHint(membership: Membership, self: NodeId, own: string | undefined): string {
  const others = membersOf(membership)
    .filter((member) => member !== self && libraryOf(membership, member) !== own)
    .map((member) => `${nameIn(member)} has ${libraryOf(membership, member) ?? 'an unknown version'}`)
  if (own === undefined || others.length === 0) return ''
  return `. A likely cause is that this member has ${own}, but ${others.join(' and ')}: use one version on all members`
}
