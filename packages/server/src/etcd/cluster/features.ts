import { readContact } from 'synod/internal/member'
import { levelSupport } from '../../base/level-support.ts'
import { synodVersion } from '../../base/version.ts'
import type { OpenedMember } from '../opened-member.ts'

/**
 * Optional capabilities of the connections between members. Each member publishes the names of those that it has in its
 * `contact`, a string of metadata in the membership. A member uses a capability only with peers that have published it,
 * so that different releases can run side by side during an upgrade.
 *
 * Changes to the replicated state use another mechanism, the numbered "cluster levels" in the store's README.
 */
export const features = {
  /** The peer messages that renew a lease, or ask for its remaining time, without the log. 0.5.0 looks for it. */
  leaseQueries: 'lease-queries',
  /** The peer messages with which a follower leaves a renewal entirely to the leader. */
  forwardedRenewals: 'forwarded-renewals',
  /** Peer frames of more than 16 MiB. 0.5.0 looks for it. */
  largeFrames: 'large-frames',
} as const

type Feature = (typeof features)[keyof typeof features]

const releasePrefix = 'release:'

/** The list that this member publishes. Besides the `features` above, it has entries for the level and the release. */
export function publishedFeatures(): string[] {
  // The release is published only so that it can be displayed.
  const releaseEntry = `${releasePrefix}${synodVersion()}`
  return [...Object.values(features), levelSupport.feature, releaseEntry]
}

/** The Synod version in a member's metadata, or undefined if the member has published none. */
export function releaseIn(contact: string | undefined): string | undefined {
  const published = readContact(contact).features
  const release = published.find((feature) => feature.startsWith(releasePrefix))
  return release?.slice(releasePrefix.length)
}

/** The leader's contact as `leaderHas` last saw it, with its features, so that it is not parsed for each request. */
let cachedLeader: { readonly contact?: string | undefined; readonly features: readonly string[] } = { features: [] }

/** Whether there is a leader, and it has published the feature. */
export function leaderHas({ replica }: Pick<OpenedMember, 'replica'>, feature: Feature): boolean {
  const { leader, membership } = replica.status
  const contact = leader === undefined ? undefined : membership.contacts[leader]
  if (contact !== cachedLeader.contact) cachedLeader = { contact, features: readContact(contact).features }

  return cachedLeader.features.includes(feature)
}
