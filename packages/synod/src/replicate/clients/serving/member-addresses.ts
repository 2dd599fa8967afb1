/**
 * Chooses the addresses that a member tells its clients. A copy of a data directory has the membership of the original
 * cluster, to which its clients must not fail over. So a member names only those that it is connected to, or whose
 * recorded address for peers is also in its own settings.
 *
 * @module
 */
import { membersOf, type Membership } from '../../../core/index.ts'
import { configuredUrlsOf, readContact } from '../../../member/index.ts'
import { nameOf } from '../../base/names.ts'
import { perMembership } from '../../base/per-membership.ts'
import type { ReplicaParts } from '../../replica-parts.ts'
import type { MemberStatus } from '../messages.ts'

type Addresses = MemberStatus['addresses']

/**
 * Returns a function that gives each member's address for clients as `host:port`, by the member's name. Its result is
 * the same object until something changes.
 */
export function addressReader({ settings, connections }: ReplicaParts): (membership: Membership) => Addresses {
  const candidatesIn = perMembership((membership) =>
    membersOf(membership).flatMap((id) => {
      const contact = membership.contacts[id] ?? ''
      const { peerUrls, clientUrls } = readContact(contact)
      const name = nameOf(id, membership)
      const isConfigured = configuredUrlsOf(contact, settings.configuredUrls ?? {}).some((url) =>
        peerUrls.includes(url),
      )
      return clientUrls.map((url) => ({ id, name, isConfigured, address: url.replace(/^https?:\/\//, '') }))
    }),
  )
  let last: Addresses = {}

  return (membership) => {
    const peers = connections?.()
    const named = candidatesIn(membership).filter(
      ({ id, isConfigured }) => isConfigured || peers?.get(id)?.connected === true,
    )

    const addresses = Object.fromEntries(named.map(({ name, address }) => [name, address]))
    if (JSON.stringify(addresses) !== JSON.stringify(last)) last = addresses
    return last
  }
}
