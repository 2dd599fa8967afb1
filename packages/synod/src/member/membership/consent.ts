/**
 * In a Byzantine cluster, no member can change the membership alone. Each one publishes the change that it consents to
 * in its own contact (its metadata, a JSON text), and the change is made once a quorum names the same one. A contact
 * also holds the member's public key. The others were configured with that key or consented to it, so the member cannot
 * replace it.
 *
 * `{"v":1,…,"consent":{"type":"remove","id":"8e9e05c52164694d"},"signer":"MCowBQYDK2VwAyEA…"}`
 */
import type { MembershipChange } from '../../core/index.ts'
import { isContact } from './contact.ts'

/** Returns the contact patch that consents to this change. It replaces any earlier consent. */
export function writeConsent(change: MembershipChange): string {
  return JSON.stringify({ v: 1, consent: change })
}

/** Returns the change that this contact consents to. */
export function consentIn(contact: string): MembershipChange | undefined {
  const consent = fieldIn(contact, 'consent')
  return isChange(consent) ? consent : undefined
}

/** Returns a new member's first contact, with its peer URLs and public key. */
export function writeContactWithKey(peerUrls: readonly string[], signer: string): string {
  return JSON.stringify({ v: 1, peerUrls, signer })
}

/** Returns a member's public key. The contacts of initial members may have none. */
export function signerIn(contact: string | undefined): string | undefined {
  const signer = contact === undefined ? undefined : fieldIn(contact, 'signer')
  return typeof signer === 'string' ? signer : undefined
}

/** Whether a member may replace its contact with this text. The text must be readable, and keep the same key. */
export function mayReplaceContact(text: string, known: string | undefined): boolean {
  return isContact(text) && signerIn(text) === signerIn(known)
}

function fieldIn(contact: string, name: string): unknown {
  if (contact === '' || !isContact(contact)) return undefined
  return (JSON.parse(contact) as Readonly<Record<string, unknown>>)[name]
}

/** A faulty member may publish anything in this field. */
function isChange(value: unknown): value is MembershipChange {
  if (typeof value !== 'object' || value === null) return false

  const { type, id, contact } = value as Readonly<Record<string, unknown>>
  if (typeof id !== 'string') return false

  if (type === 'addVoter' || type === 'addLearner') return typeof contact === 'string' && isContact(contact)
  return type === 'promote' || type === 'remove'
}
