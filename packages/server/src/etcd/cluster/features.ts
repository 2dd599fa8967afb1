import { readContact } from 'synod/internal/member'
import { levelSupport } from '../../base/level-support.ts'
import { synodVersion } from '../../base/version.ts'

/** A member of 0.5.0 uses these capabilities of the peer connections only with members that publish their names. */
const capabilities = ['lease-queries', 'forwarded-renewals', 'large-frames']

const releasePrefix = 'release:'

/** The _features_ that this member publishes in its `contact`, a string of metadata in the membership. */
export function publishedFeatures(): string[] {
  return [...capabilities, levelSupport.feature, `${releasePrefix}${synodVersion()}`]
}

/** The Synod version in a member's metadata, or undefined if the member has published none. */
export function releaseIn(contact: string | undefined): string | undefined {
  const published = readContact(contact).features
  const release = published.find((feature) => feature.startsWith(releasePrefix))
  return release?.slice(releasePrefix.length)
}
