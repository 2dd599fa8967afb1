/**
 * Reads what each member has published about the things on which its results depend: its code, its runtime, and a library
 * such as SQLite.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { readContact } from '../../member/index.ts'
import { nameIn } from '../names.ts'
import { perMembership } from './per-membership.ts'
import { hasStarted } from './versions.ts'

export const libraryPrefix = 'library:'
export const runtimePrefix = 'runtime:'

export function codePrefix(version: number): string {
  return `code:${version}:`
}

/** Returns undefined if the member has never started, or runs a Synod release that advertises no library. */
export function libraryOf(membership: Membership, member: NodeId): string | undefined {
  return featureAfter(libraryPrefix, membership, member)
}

/** Returns undefined if the member has not published its runtime. */
export function runtimeOf(membership: Membership, member: NodeId): string | undefined {
  return featureAfter(runtimePrefix, membership, member)
}

/** The checksum of a member's code for a version of the machine. Returns undefined if it has not published one. */
export function codeSumOf(membership: Membership, member: NodeId, version: number): string | undefined {
  return featureAfter(codePrefix(version), membership, member)
}

function featureAfter(prefix: string, { contacts }: Membership, member: NodeId): string | undefined {
  const { features } = readContact(contacts[member])
  return features.find((feature) => feature.startsWith(prefix))?.slice(prefix.length)
}

/** Lists each member's library, or returns undefined if no two are known to differ. */
export const differingLibraries: (membership: Membership) => string | undefined = perMembership((membership) => {
  const members = membersOf(membership).filter((member) => libraryOf(membership, member) !== undefined)
  if (new Set(members.map((member) => libraryOf(membership, member))).size < 2) return undefined
  return members.map((member) => `${nameIn(member)} has ${libraryOf(membership, member)}`).join('; ')
})

/**
 * Whether the members' libraries differ in known behavior, and every started member publishes its library. A release
 * that publishes none would ignore the difference. The behavior, or _dialect_, is the part of a library's name from the
 * first parenthesis on.
 */
export const hasDialects: (membership: Membership) => boolean = perMembership((membership) => {
  const started = membersOf(membership).filter((member) => hasStarted(membership, member))
  const dialects = new Set(started.map((member) => libraryOf(membership, member)?.replace(/^[^(]*/, '')))
  return dialects.size > 1 && !dialects.has(undefined)
})
