import type { LocalMember } from '../etcd/local-member.ts'
import { StoreDatabase } from '../snapshots/store-database.ts'

/**
 * Opens the store's current state for a backup, after a linearizable read. Without that read, a member that is cut off
 * from the others would replace good backups with copies of an old state. `signal` is aborted when the member stops.
 */
export async function openConfirmedState(member: LocalMember, signal: AbortSignal): Promise<StoreDatabase> {
  signal.throwIfAborted()

  return new Promise((resolve, reject) => {
    const fail = (why: string): void => {
      signal.removeEventListener('abort', abort)
      reject(new Error(why))
    }
    const abort = (): void => fail('the member is stopping')

    // Called when the store has every write that was committed before the read.
    const openStore = (): void => {
      if (signal.aborted) return
      // Do not back up a store that a repair has set back to an older state, or one that may be corrupt.
      if (member.isRolledBack) return fail('this member is being repaired')
      if (member.store.alarms.corrupt) return fail('the CORRUPT alarm is active')
      signal.removeEventListener('abort', abort)
      // The member calls this from its main loop, where an exception would halt it.
      try {
        resolve(new StoreDatabase(member.store, member.snapshotOrigin))
      } catch (error) {
        reject(error)
      }
    }

    signal.addEventListener('abort', abort)
    member.read(openStore, ({ message }) => fail(`this member cannot reach a quorum (${message})`))
  })
}
