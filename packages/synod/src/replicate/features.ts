/**
 * Each member advertises in its metadata what its Synod release and its machine support. This module writes those
 * features, and derives from them what the cluster may do.
 *
 * @module
 */
import { membersOf, Rejected, type Membership, type NodeId } from '../core/index.ts'
import { asStrict, finalizedMark, isRichText, withDialectsMark, type MachineCode } from '../machine/index.ts'
import { readContact } from '../member/index.ts'
import { nameIn } from './names.ts'

/** This release reads and writes notes, knows strict commands, and responds to `compare` and `clock` notes. */
const releaseFeatures = ['notes', 'strict', 'compare', 'clock'] as const
type ReleaseFeature = (typeof releaseFeatures)[number]
const prefix = 'versions:'
const consentFeature = `kind:${finalizedMark.kind}:${finalizedMark.version}`
const libraryPrefix = 'library:'
/** A member's metadata has a size limit, and a cluster rarely skips a version. */
const migrationsMax = 16

/**
 * Returns the features of a member that offers these versions of its code. The version of `finalizedMark` says that it
 * runs this release, and the kind that it does not hold the upgrade.
 */
export function featuresOf(
  { migrations, kinds, machine }: MachineCode,
  versions: readonly number[],
  isHolding = false,
): string[] {
  return [
    ...releaseFeatures,
    ...[...migrations]
      .slice(-migrationsMax)
      .map(([version, sum]) => `migration:${kinds.get(version)}:${version}:${sum}`),
    versionsFeature([...versions, finalizedMark.version]),
    ...kindFeatures(kinds),
    ...(isHolding ? [] : [consentFeature]),
    ...(machine.library === undefined ? [] : [libraryPrefix + machine.library]),
  ]
}

/** Computes a result once for each membership, because commands and reads ask for it. */
function cached<Result>(compute: (membership: Membership) => Result): (membership: Membership) => Result {
  const results = new WeakMap<Membership, { readonly result: Result }>()
  return (membership) => {
    let known = results.get(membership)
    if (known === undefined) results.set(membership, (known = { result: compute(membership) }))
    return known.result
  }
}

const lacking = cached((membership) => {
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

/**
 * Returns the text to propose for a result of `encodeValue`. It is marked as strict, unless a member runs a release
 * without strict commands. Throws `Rejected` if a member could not read it.
 */
export function markCommand(text: string, membership: Membership, version: number): string {
  if (hasDialects(membership)) return withDialectsMark(asStrict(text))
  const outdated = membersWithout('strict', membership)[0]
  // No earlier release can run a version, so a member that claims to be one has halted or is Byzantine.
  if (outdated === undefined || version > 0) return asStrict(text)
  if (!isRichText(text)) return text
  throw new Rejected(
    `the command contains a Map, Set, Date, BigInt or Uint8Array, which member ${nameIn(outdated)} cannot ` +
      'read: upgrade Synod on that member first',
    { code: 'malformed' },
  )
}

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

/** Returns the newest version of the machine that any member advertises. */
export function newestVersionOf(membership: Membership): number {
  const versions = membersOf(membership)
    .flatMap<number | string>((member) => advertised(membership, member))
    .filter((one) => typeof one === 'number')
  return versions.reduce((newest, one) => (one === finalizedMark.version ? newest : Math.max(newest, one)), 0)
}

/** Returns the voters that are known to support a version. */
export function supportersOf(membership: Membership, version: number): NodeId[] {
  return membership.voters.filter((voter) => {
    const versions = advertised(membership, voter)
    return versions === 'old-release' ? version === 0 : versions !== 'unknown' && versions.includes(version)
  })
}

/** Returns the non-voting members that would stop at a switch to this version. */
export function outdatedLearners(membership: Membership, version: number): NodeId[] {
  return membership.learners.filter((learner) => {
    const versions = advertised(membership, learner)
    return typeof versions !== 'string' && !versions.includes(version)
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

/**
 * Whether all voters that have started run this release, and most voters do not hold the upgrade. Under PBFT this decides
 * which entries are applied, so it must be the rule by which build d088bcb2 admits a switch.
 */
export function mayFinalize(membership: Membership): boolean {
  const { version, kind } = finalizedMark
  return isMajorityKind(membership, version, kind) && maySwitch(membership, version)
}

/** What a member has published about its Synod release. `unknown`: it has never started. */
export type UpgradeStage = 'unknown' | 'outdated' | 'holding' | 'upgraded'

export const upgradeStagesOf: (membership: Membership) => ReadonlyMap<NodeId, UpgradeStage> = cached((membership) => {
  const stageOf = (member: NodeId): UpgradeStage => {
    const versions = advertised(membership, member)
    if (versions === 'unknown') return versions
    if (versions === 'old-release' || !versions.includes(finalizedMark.version)) return 'outdated'
    return readContact(membership.contacts[member]).features.includes(consentFeature) ? 'upgraded' : 'holding'
  }
  return new Map(membersOf(membership).map((member) => [member, stageOf(member)]))
})

/**
 * Names the voters that have another text for a migration up to `target`, if any. Earlier releases advertise none, and a
 * voter with another kind of machine stops at the switch.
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

/** Returns undefined if the member has never started, or runs a Synod release that advertises no library. */
function libraryOf({ contacts }: Membership, member: NodeId): string | undefined {
  const { features } = readContact(contacts[member])
  return features.find((one) => one.startsWith(libraryPrefix))?.slice(libraryPrefix.length)
}

/** Lists each member's library, or returns undefined if no two are known to differ. */
export const differingLibraries: (membership: Membership) => string | undefined = cached((membership) => {
  const members = membersOf(membership).filter((member) => libraryOf(membership, member) !== undefined)
  if (new Set(members.map((member) => libraryOf(membership, member))).size < 2) return undefined
  return members.map((member) => `${nameIn(member)} has ${libraryOf(membership, member)}`).join('; ')
})

/** Whether the members' libraries differ in known behavior, and no member runs a release that would ignore this. */
export const hasDialects: (membership: Membership) => boolean = cached((membership) => {
  const started = membersOf(membership).filter((member) => advertised(membership, member) !== 'unknown')
  const dialects = new Set(started.map((member) => libraryOf(membership, member)?.replace(/^[^(]*/, '')))
  return dialects.size > 1 && !dialects.has(undefined)
})

/** Returns a sentence to append to a report of divergence, or '' if all members have the same library. */
export function libraryHint(membership: Membership, self: NodeId, own: string | undefined): string {
  const others = membersOf(membership)
    .filter((member) => member !== self && libraryOf(membership, member) !== own)
    .map((member) => `${nameIn(member)} has ${libraryOf(membership, member) ?? 'an unknown version'}`)
  if (own === undefined || others.length === 0) return ''
  return `. A likely cause is that this member has ${own}, but ${others.join(' and ')}: use one version on all members`
}

/** Like `libraryHint`, for a deployment in progress. `own` is the newest version in this member's code. */
export function deploymentHint(membership: Membership, current: number, own: number): string {
  const newest = Math.max(own, newestVersionOf(membership))
  if (newest <= current) return ''
  return (
    `. A likely cause is the deployment of version ${newest}: until the switch, its code must give the same results, ` +
    `writes and events as the code of version ${current}`
  )
}
