import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { isContact, readContact } from '../membership/contact.ts'

/**
 * Detects a snapshot file that comes from another cluster, for example because an operator copied the wrong file.
 *
 * The file records a membership, which is compared with the one that this member's journal expects for its snapshot.
 * Member IDs are not enough for that, because two clusters that were created with the same settings have the same ones.
 * But each member also has a random disk ID, which differs even then.
 *
 * A snapshot may consist of a chain of files, each of which builds on the one before. Each file is checked in turn, and
 * `isLast` is true for the newest. Only that one is from the same moment as the journal's membership.
 */
export function isForeignSnapshot(inFile: Membership, inJournal: Membership, isLast: boolean): boolean {
  const expected = membersOf(inJournal)
  const shared = membersOf(inFile).filter((id) => expected.includes(id))

  // Without a common member, the newest file is foreign, unless the journal names no members to compare with. An older
  // file may still be genuine, because all members may have been replaced since it was written.
  if (shared.length === 0) return isLast && expected.length > 0

  return shared.some((id) => {
    const diskInFile = diskOf(id, inFile)
    const diskInJournal = diskOf(id, inJournal)
    return diskInFile !== undefined && diskInJournal !== undefined && diskInFile !== diskInJournal
  })
}

/** The disk ID in a member's contact (its metadata), or undefined if it has none or the contact cannot be read. */
function diskOf(id: NodeId, { contacts }: Membership): string | undefined {
  const contact = contacts[id] ?? ''
  return isContact(contact) ? readContact(contact).disk : undefined
}
