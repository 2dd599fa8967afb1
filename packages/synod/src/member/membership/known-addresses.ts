/**
 * Keeps out a copy of a member's data directory that runs at another address. "Moves and copies" in identity.md has
 * the rule.
 *
 * @module
 */
import type { Hello, Refusal } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { signerIn } from './consent.ts'
import { addressIn, isContact, readContact } from './contact.ts'

/**
 * Returns the URLs that the operator has configured for the member with this contact. They are listed under its name,
 * or under its public key while it has not published one. Throws `Malformed`.
 */
export function configuredUrlsOf(
  contact: string,
  configured: Readonly<Record<string, readonly string[]>>,
): readonly string[] {
  const key = readContact(contact).name || (signerIn(contact) ?? '')
  return Object.hasOwn(configured, key) ? (configured[key] ?? []) : []
}

/** Returns a refusal if the sender runs at an address that neither the membership nor the settings name for it. */
export function checkAddress(
  hello: Hello,
  { options, status }: Pick<MemberCore, 'options' | 'status'>,
): Refusal | undefined {
  const { from, peerUrls } = hello
  if (peerUrls === undefined) return undefined

  // A member that lags may not know the sender. The sender's own membership then shows whether it has moved.
  const { contacts } = status.membership
  const recordedContact = Object.hasOwn(contacts, from) ? readable(contacts[from] ?? '') : ''
  const contact = recordedContact || readable(hello.contact)

  // A member that began alone has no address to compare with.
  const { name, peerUrls: recorded } = readContact(contact)
  if (recorded.length === 0) return undefined

  const configured = configuredUrlsOf(contact, options.configuredUrls ?? {})
  if (shareAddress(peerUrls, [...recorded, ...configured])) return undefined

  const { ifMoved = '', forStaging = '' } = options.copyAdvice ?? {}
  const message =
    `member ${name || from} runs at ${peerUrls.join()}, which the cluster has not recorded, so it may be a copy of ` +
    `the member at ${recorded.join()}. ${ifMoved}. ${forStaging}`
  return { code: 'unknown-address', message }
}

/** Returns an empty contact in place of one that this release cannot read. */
function readable(contact: string): string {
  return isContact(contact) ? contact : ''
}

/** The scheme does not count, because a member that turns TLS on has not moved. */
function shareAddress(urls: readonly string[], others: readonly string[]): boolean {
  const withoutScheme = (url: string): string => {
    const address = addressIn(url)
    return address === undefined ? url : `${address.host} ${address.port}`
  }

  const addresses = new Set(urls.map(withoutScheme))
  return others.some((url) => addresses.has(withoutScheme(url)))
}
