import type { MembershipChange } from '../../../core/index.ts'

// A PBFT member consents to a membership change in the metadata that it publishes, called its "contact". Bare engines
// have no addresses or keys, so their metadata is only the change, as in "remove e".

/** The contact with which a member consents to this change. */
export function consentTo({ type, id }: MembershipChange): string {
  return `${type} ${id}`
}

/** The change to which this contact consents, if any. */
export function consentIn(contact: string): MembershipChange | undefined {
  const [type, id = ''] = contact.split(' ')
  if (type === 'remove' || type === 'promote') return { type, id }
  return type === 'addVoter' || type === 'addLearner' ? { type, id, contact: '' } : undefined
}
