import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { isContact, readContact } from '../membership/contact.ts'

/**
 * Whether a snapshot file comes from another cluster than the journal that names it. Both have the membership at the
 * snapshot's index. The members' random disk IDs tell even two clusters apart that were created with the same settings.
 *
 * A snapshot may consist of a chain of files, and `isLast` says whether this is the newest. An older file may share no
 * member with the journal and still be genuine, because all members may have been replaced since.
 */
export function isForeignSnapshot(inFile: Membership, inJournal: Membership, isLast: boolean): boolean {
  const expected = membersOf(inJournal)
  const shared = membersOf(inFile).filter((id) => expected.includes(id))
  if (shared.length === 0) return isLast && expected.length > 0

  return shared.some((id) => {
    const found = diskOf(id, inFile)
    const known = diskOf(id, inJournal)
    return found !== undefined && known !== undefined && found !== known
  })
}

function diskOf(id: NodeId, { contacts }: Membership): string | undefined {
  const contact = contacts[id] ?? ''
  return isContact(contact) ? readContact(contact).disk : undefined
}
