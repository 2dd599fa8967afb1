import { membersOf } from 'synod/internal/core'
import { readContact } from 'synod/internal/member'
import { levels } from 'synod/internal/store'
import { levelSupport } from '../../base/level-support.ts'
import { synodVersion } from '../../base/version.ts'
import type { OpenedMember } from '../opened-member.ts'

/**
 * Optional capabilities of the peer connections. Each member publishes the names of those that it has in its metadata
 * (its `contact`), so that members of different releases can run side by side during an upgrade. A change to the
 * replicated state needs a cluster level instead: see the store's README.
 */
export const features = {
  /** The peer messages that renew a lease, or ask for its remaining time, without the log. */
  leaseQueries: 'lease-queries',
  /** Peer frames of more than 16 MiB. */
  largeFrames: 'large-frames',
} as const

type Feature = (typeof features)[keyof typeof features]

const releasePrefix = 'release:'

/** The list that this member publishes. Its last entry names the release, which is used only for display. */
export function publishedFeatures(): string[] {
  // Some cluster levels also have a feature name, which older releases look for instead of the level.
  const forEarlierReleases = levels.flatMap(({ feature }) => feature ?? [])
  const release = `${releasePrefix}${synodVersion()}`
  return [...forEarlierReleases, ...Object.values(features), levelSupport.feature, release]
}

/** The Synod version in a member's metadata, or undefined if the member has published none. */
export function releaseIn(contact: string | undefined): string | undefined {
  const published = readContact(contact).features
  const release = published.find((feature) => feature.startsWith(releasePrefix))
  return release?.slice(releasePrefix.length)
}

/** The last leader's metadata, which is parsed once rather than for each request. */
let leaderMetadata: { readonly text?: string | undefined; readonly features: readonly string[] } = { features: [] }

/** Whether there is a leader, and it has published the feature. */
export function leaderHas({ replica }: Pick<OpenedMember, 'replica'>, feature: Feature): boolean {
  const { leader, membership } = replica.status
  const text = leader === undefined ? undefined : membership.contacts[leader]
  if (text !== leaderMetadata.text) leaderMetadata = { text, features: readContact(text).features }

  return leaderMetadata.features.includes(feature)
}

/** The other members that have not published the feature: they run an earlier release, or have never been started. */
export function membersWithout(
  { identity, replica }: Pick<OpenedMember, 'identity' | 'replica'>,
  feature: Feature,
): string[] {
  const { committedMembership, membership } = replica.status
  const all = new Set([...membersOf(committedMembership), ...membersOf(membership)])
  const hasFeature = (id: string): boolean =>
    readContact(membership.contacts[id] ?? committedMembership.contacts[id]).features.includes(feature)

  return [...all].filter((id) => id !== identity.self && !hasFeature(id))
}
