/**
 * Keeps out the names that an operator has removed, and keeps names unique.
 *
 * The names are stored in every member's contact. They thus change in the same log entry as the membership, outlast any
 * single member, and do not carry over to a cluster that is restored from a backup.
 *
 * @module
 */
import { membersOf, type Membership, type MembershipChange, type NodeId } from '../../core/index.ts'
import { extensionIn, isAddition, withExtension, type ChangeRefusal } from '../../member/index.ts'
import { nameOf } from '../base/names.ts'

/** A contact has room for this many names. Beyond that, the oldest are forgotten. */
const removedNamesMax = 64

/** Marks a contact as that of a member which was added at the request of the process with this token. */
export function withToken(contact: string, token: string): string {
  return withExtension(contact, 'admitted', [token])
}

/** Returns undefined for an initial member, and for one that an operator has added. */
export function tokenIn(contact: string | undefined): string | undefined {
  return extensionIn(contact, 'admitted')[0]
}

export function removedNamesIn({ contacts }: Membership): string[] {
  const names = Object.values(contacts).flatMap((contact) => extensionIn(contact, 'removed'))
  return [...new Set(names)]
}

/**
 * Runs on the leader, just before it appends `changes` to the log. Returns a refusal, or the changes together with the
 * updates that record the removed names. A name that the same changes add again is replaced, and not removed.
 */
export function withRemovedNames(
  changes: readonly MembershipChange[],
  membership: Membership,
): readonly MembershipChange[] | ChangeRefusal {
  const additions = changes.filter(isAddition)
  const leaving = membersOf(membership).filter((id) => changes.some((change) => isRemovalOf(id, change)))
  if (additions.length === 0 && leaving.length === 0) return changes

  const staying = membersOf(membership).filter((id) => !leaving.includes(id))
  const nameOfId = (id: NodeId): string => nameOf(id, membership)
  const before = removedNamesIn(membership)

  for (const { id, contact } of additions) {
    const name = nameOfId(id)
    if (staying.map(nameOfId).includes(name)) return { code: 'exists', message: `member ${name} already exists` }

    const isAutomatic = tokenIn(contact) !== undefined
    if (isAutomatic && before.includes(name)) return { code: 'unknown-member', message: removedByOperator(name) }
  }

  const addedNames = new Set(additions.map(({ id }) => nameOfId(id)))
  const candidates = new Set([...before, ...leaving.map(nameOfId)])
  const after = [...candidates].filter((name) => !addedNames.has(name)).slice(-removedNamesMax)
  if (before.length === 0 && after.length === 0) return changes

  const withNames = (contact: string): string => withExtension(contact, 'removed', after)
  const requested = changes.map((change) =>
    isAddition(change) ? { ...change, contact: withNames(change.contact) } : change,
  )
  // An update is merged into the member's contact, so it needs no other field.
  const updates = staying.map((id) => ({ type: 'update', id, contact: withNames('') }) as const)
  return [...requested, ...updates]
}

export function removedByOperator(name: string): string {
  return (
    `an operator has removed ${name} from the cluster, so it stays out. To bring it back, add it with ` +
    '`synod replicate add` or `addMember`'
  )
}

function isRemovalOf(id: NodeId, change: MembershipChange): boolean {
  return change.type === 'remove' && change.id === id
}
