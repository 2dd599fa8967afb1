import type { NodeId } from '../../core/index.ts'
import { addressIn, configuredUrlsOf, type Address } from '../../member/index.ts'
import { contactIn } from './contact.ts'

/** Another member, and where it listens for its peers. */
export interface Peer {
  readonly id: NodeId
  /** The peer's name, for logs. */
  readonly name: string
  /** At least one address. They are tried in order until one responds. */
  readonly addresses: readonly Address[]
}

/**
 * The peer URLs that the operator has configured. The key is a member's name. For a member of a Byzantine cluster that
 * has not published its name yet, the key is its public key.
 */
export type AddressBook = Readonly<Record<string, readonly string[]>>

/**
 * Returns the peer that a contact describes, or undefined if the contact has no address or is unreadable. A contact is
 * the text in which a member publishes its name and URLs. The name is empty until the member has first started.
 */
export function peerOf(id: NodeId, contactText: string, configured: AddressBook = {}): Peer | undefined {
  const contact = contactIn(contactText)
  if (contact === undefined) return undefined
  const hasPublishedName = contact.name !== ''

  // The configured URLs are tried after the published ones. They help if the member has moved while it could not tell
  // the cluster.
  const urls = new Set([...contact.peerUrls, ...configuredUrlsOf(contactText, configured)])
  const addresses = [...urls].map(addressIn).filter((address) => address !== undefined)
  if (addresses.length === 0) return undefined

  // Until the member has published its name, use the one that the operator has configured for its address.
  const configuredName = Object.keys(configured).find((key) => configured[key]?.some((url) => urls.has(url)) === true)
  const name = hasPublishedName ? contact.name : (configuredName ?? id)
  return { id, name, addresses }
}
