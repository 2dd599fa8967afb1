import { Malformed } from '../../core/index.ts'
import { readContact, type Contact } from '../../member/index.ts'

/**
 * Parses a contact: the text in which a member publishes its name and addresses. Returns undefined if this release
 * cannot read it.
 */
export function contactIn(text: string): Contact | undefined {
  try {
    return readContact(text)
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    return undefined
  }
}
