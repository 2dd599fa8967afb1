import { present } from 'synod/internal/core'
import type { DiskError } from 'synod/internal/core'
import { nativeChecksum } from 'synod/internal/runtime'
import { ReplicatedStore } from 'synod/internal/store'
import type { KeyValue, Store } from 'synod/internal/store'
import { restoredCluster } from '../base/identity.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { initialMemberIdentity } from '../member/member-identity.ts'
import { writeRestoredFiles } from '../snapshots/restored-files.ts'
import { StateWriter } from '../snapshots/state-writer.ts'
import { machineOf } from './os/machine.ts'
import type { Process } from './os/process.ts'
import { keysAt } from './timeline/store-history.ts'

/** A backup of the store for the `restore` fault. The operator takes it, and each member's next process restores it. */
export interface Backup {
  readonly state: ReplicatedStore
  /** Its keys, in the order in which they were written. */
  readonly kvs: readonly KeyValue[]
}

/**
 * Builds the state that `synod snapshot restore --bump-revision BUMP` would make from a backup of the store.
 * It has the store's current keys, leases and users, but no history: its revision is `bump` higher than the
 * store's, and all earlier revisions count as compacted.
 */
export function backupOf(store: Store, bump: number): Backup {
  const state = new ReplicatedStore(nativeChecksum)
  const revision = store.revision + bump
  const header = {
    revision,
    compacted: revision,
    // This says whether the snapshot includes the deletions that were made at the revision `compacted`. Nothing has
    // happened at the new revision, so there are none to include.
    hasCompactedRevision: false,
    leases: store.leases.count,
    users: store.users,
  }

  // Encode the contents as a snapshot, and feed that straight into the empty state, as if it came from a peer.
  const writer = new StateWriter(state.install(), nativeChecksum, header)
  for (const { id, ttlSeconds } of store.leases.values()) writer.lease(id, ttlSeconds)
  for (const [position, kv] of keysInWriteOrder(store).entries()) writer.change(kv, position)
  writer.finish()

  return { state, kvs: keysInWriteOrder(state.store) }
}

function keysInWriteOrder(store: Store): KeyValue[] {
  const newestRevision = 0
  const kvs = present(keysAt(store, newestRevision), 'the newest revision is readable')
  return kvs.toSorted((a, b) => a.modRevision - b.modRevision)
}

/** Restores the backup: writes a member's data directory on the simulated disk of the process's machine. */
export async function restoreIn(process: Process, config: ServerConfig, { state }: Backup): Promise<void> {
  const { directory, engine } = config
  // A restored cluster gets a new ID. All members derive the same one from the backup's revision.
  const cluster = restoredCluster(config.cluster, String(state.store.revision))
  const restored = { ...initialMemberIdentity(config), directory, engine, cluster, state }

  const lock = machineOf(process).storage.lock(directory, process)
  // A disk passes each of its callbacks to this function. No member is running yet, so they can simply be called.
  const disk = lock.openDisk((callback) => callback())
  const error = await new Promise<DiskError | undefined>((done) => writeRestoredFiles(restored, disk, done))
  await disk.close()
  lock.release()

  if (error !== undefined) throw error
}
