import type { Command } from 'synod/internal/core'
import { Malformed } from 'synod/internal/core'
import { Operations, withoutCaller } from 'synod/internal/store'

/**
 * Whether the permissions that a member restores at startup may lack a change to users or roles that it has confirmed
 * to a client. If so, the member must catch up with the leader before it checks permissions.
 *
 * A member confirms such a change only after it has recorded on disk that the change is committed. So the change can be
 * missing in only two cases:
 *
 * - The disk has lost records, and the member is being repaired (`isRepairing`).
 * - The change was confirmed by an older release, which did not record commits on disk. The change is then among
 *   `undecided`, the commands in the member's log that are not known to be committed.
 */
export function mayLackUsersChange(isRepairing: boolean, undecided: readonly Command[]): boolean {
  return isRepairing || undecided.some((command) => changesUsers(command))
}

/** Whether any of the operations that are batched in this command changes users or roles. */
function changesUsers({ bytes }: Command): boolean {
  const operations = new Operations(bytes)
  while (!operations.done) {
    const operation = operations.take()
    // The store does not apply a malformed operation, so it changes nothing.
    if (operation instanceof Malformed) continue

    // An operation may be wrapped with the name of the user who sent it.
    if (withoutCaller(operation).type === 'users') return true
  }

  return false
}
