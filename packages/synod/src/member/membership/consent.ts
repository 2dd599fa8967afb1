/**
 * Reads and writes the two fields that a Byzantine cluster adds to a contact, which is a member's metadata as JSON.
 *
 * - `consent` is the membership change that the member agrees to. Any member may be faulty, so none can change the
 *   membership alone. A change is made once the contacts of a quorum name the same one.
 * - `signer` is the public key with which the others verify the member's signatures. They were configured with that key
 *   or have consented to it, so the member must not replace it.
 *
 * In this example, as in every contact, `v` is the version of the format:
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

/** Returns the public key in a contact, or undefined if it has none. An initial member's contact may have none. */
export function signerIn(contact: string | undefined): string | undefined {
  const signer = contact === undefined ? undefined : fieldIn(contact, 'signer')
  return typeof signer === 'string' ? signer : undefined
}

/**
 * Whether a member may replace its `known` contact with `text`. The new one must be readable, and keep the same key.
 */
export function mayReplaceContact(text: string, known: string | undefined): boolean {
  return isContact(text) && signerIn(text) === signerIn(known)
}

function fieldIn(contact: string, name: string): unknown {
  // The empty text is a valid contact without any fields, but `JSON.parse` would reject it.
  if (contact === '' || !isContact(contact)) return undefined
  return (JSON.parse(contact) as Readonly<Record<string, unknown>>)[name]
}

/** Whether the value is a change that a member can consent to. A faulty member may have published anything. */
function isChange(value: unknown): value is MembershipChange {
  if (typeof value !== 'object' || value === null) return false

  const { type, id, contact } = value as Readonly<Record<string, unknown>>
  if (typeof id !== 'string') return false

  if (type === 'addVoter' || type === 'addLearner') return typeof contact === 'string' && isContact(contact)
  return type === 'promote' || type === 'remove'
}
