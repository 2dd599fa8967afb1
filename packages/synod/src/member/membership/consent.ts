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

/**
 * Returns the fields to merge into a member's contact, so that it consents to this change instead of any earlier one.
 */
export function writeConsent(change: MembershipChange): string {
  return JSON.stringify({ v: 1, consent: change })
}

/** Returns the change that this contact consents to, or undefined if it names no valid one. */
export function consentIn(contact: string): MembershipChange | undefined {
  const consent = fieldIn(contact, 'consent')
  return isChange(consent) ? consent : undefined
}

/** Returns a new member's first contact, with its peer URLs and public key. */
export function writeContactWithKey(peerUrls: readonly string[], signer: string): string {
  return JSON.stringify({ v: 1, peerUrls, signer })
}

/**
 * Returns the public key in a member's contact, or undefined if there is none, as may be the case for initial members.
 */
export function signerIn(contact: string | undefined): string | undefined {
  const signer = contact === undefined ? undefined : fieldIn(contact, 'signer')
  return typeof signer === 'string' ? signer : undefined
}

/** Whether a member may replace its contact, `known`, with `text`. The text must be readable, and keep the same key. */
export function mayReplaceContact(text: string, known: string | undefined): boolean {
  return isContact(text) && signerIn(text) === signerIn(known)
}

function fieldIn(contact: string, name: string): unknown {
  if (contact === '' || !isContact(contact)) return undefined
  return (JSON.parse(contact) as Readonly<Record<string, unknown>>)[name]
}

/** Checks the field `consent`, in which a faulty member may publish anything. */
function isChange(value: unknown): value is MembershipChange {
  if (typeof value !== 'object' || value === null) return false

  const { type, id, contact } = value as Readonly<Record<string, unknown>>
  if (typeof id !== 'string') return false

  if (type === 'addVoter' || type === 'addLearner') return typeof contact === 'string' && isContact(contact)
  return type === 'promote' || type === 'remove'
}
