import type { SnapshotSource } from '../core/index.ts'

/** What the storage of `sqlite` offers to the rest of Synod, beyond the public `Storage`. */
export interface DatabaseStorage {
  /**
   * Like `Storage.snapshot`, but without the deleted data that remains in a database file. It leaves temporary files in
   * the directory `scratch`, and makes progress only while the event loop runs.
   */
  compactedSnapshot(scratch: string): SnapshotSource
  /** Whether the migrations to this version use SQL that is allowed only from cluster level 1 on (`allMigrations`). */
  needsAllMigrations(version: number): boolean
  /**
   * Whether a migration's text had other line ends when it ran than it has in this code. A member that replayed the
   * migration would then store other text than this one has.
   */
  readonly hasOtherLineEnds: boolean
}

/** Returns undefined for any storage but that of `sqlite`. */
export function databaseStorageOf(storage: object): DatabaseStorage | undefined {
  return 'compactedSnapshot' in storage ? (storage as DatabaseStorage) : undefined
}
