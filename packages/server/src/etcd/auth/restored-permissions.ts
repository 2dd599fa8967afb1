import type { Command } from 'synod/internal/core'
import { Malformed } from 'synod/internal/core'
import { Operations, withoutCaller } from 'synod/internal/store'

/**
 * Whether the permissions that a member restores at startup may be older than a change that it has acknowledged.
 *
 * A member acknowledges such a change only once it is sure to replay it. That leaves two cases: the disk has lost
 * records since, or an earlier release acknowledged the change without recording that it was committed.
 *
 * `undecided` has the commands in the member's log that are not known to be committed.
 */
export function mayLackUsersChange(isRepairing: boolean, undecided: readonly Command[]): boolean {
  return isRepairing || undecided.some((command) => changesUsers(command))
}

function changesUsers({ bytes }: Command): boolean {
  const operations = new Operations(bytes)
  while (!operations.done) {
    const operation = operations.take()
    if (!(operation instanceof Malformed) && withoutCaller(operation).type === 'users') return true
  }

  return false
}
