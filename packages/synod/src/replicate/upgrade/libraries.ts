/**
 * Members compute the same results only if they have the same code, the same JavaScript runtime, and the same version
 * of the machine's library, such as SQLite. Each member publishes these facts in its metadata, as short texts called
 * _features_. A feature is a prefix followed by a value. This module reads those values from the membership, whose
 * `contacts` have each member's metadata.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { readContact } from '../../member/index.ts'
import { nameOf } from '../base/names.ts'
import { perMembership } from '../base/per-membership.ts'
import { hasStarted } from './versions.ts'

export const libraryPrefix = 'library:'
export const runtimePrefix = 'runtime:'

export function codePrefix(version: number): string {
  return `code:${version}:`
}

/** Returns undefined if the member has never started, or runs a Synod release that advertises no library. */
export function libraryOf(membership: Membership, member: NodeId): string | undefined {
  return featureValue(libraryPrefix, membership, member)
}

/** Returns undefined if the member has not published its runtime. */
export function runtimeOf(membership: Membership, member: NodeId): string | undefined {
  return featureValue(runtimePrefix, membership, member)
}

/** The checksum of a member's code for a version of the machine. Returns undefined if it has not published one. */
export function codeSumOf(membership: Membership, member: NodeId, version: number): string | undefined {
  return featureValue(codePrefix(version), membership, member)
}

/** Returns the rest of the member's feature that begins with `prefix`, or undefined if it has no such feature. */
function featureValue(prefix: string, { contacts }: Membership, member: NodeId): string | undefined {
  const { features } = readContact(contacts[member])
  return features.find((feature) => feature.startsWith(prefix))?.slice(prefix.length)
}

/** A version of the machine's library, and the runtime that has brought it. */
export interface LibraryInUse {
  /** Such as `SQLite 3.50.4 (15-digit floats, text keeps NUL)`. */
  readonly library: string
  /** Such as `Node.js 24.12.0`. */
  readonly runtime: string
}

/** Returns undefined if the member has not published its library. */
export function libraryInUseOn(membership: Membership, member: NodeId): LibraryInUse | undefined {
  const library = libraryOf(membership, member)
  if (library === undefined) return undefined

  return { library, runtime: runtimeOf(membership, member) ?? 'an unknown runtime' }
}

/** If the members' libraries differ, returns a text that lists each member's library. Otherwise returns undefined. */
export const differingLibraries: (membership: Membership) => string | undefined = perMembership((membership) => {
  const members = membersOf(membership).filter((member) => libraryOf(membership, member) !== undefined)

  const libraries = new Set(members.map((member) => libraryOf(membership, member)))
  if (libraries.size < 2) return undefined

  return members.map((member) => `${nameOf(member, membership)} has ${libraryOf(membership, member)}`).join('; ')
})

/**
 * Whether the members' libraries are known to behave differently. Unlike `differingLibraries`, this ignores version
 * numbers, and compares only _dialects_. A dialect is the description of a library's behavior that ends its name, such
 * as the part in parentheses in `SQLite 3.50.4 (15-digit floats, text keeps NUL)`.
 *
 * The result is false if any member has started but publishes no library, even if the others differ. Such a member runs
 * a Synod release that knows nothing of dialects, and so could not treat commands as the other members would.
 */
export const hasDialects: (membership: Membership) => boolean = perMembership((membership) => {
  const started = membersOf(membership).filter((member) => hasStarted(membership, member))
  const dialects = new Set(started.map((member) => dialectOf(libraryOf(membership, member))))
  return dialects.size > 1 && !dialects.has(undefined)
})

/** Returns the part of a library's name from the first parenthesis on. */
function dialectOf(library: string | undefined): string | undefined {
  return library?.replace(/^[^(]*/, '')
}
