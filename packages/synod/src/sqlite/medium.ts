import type { DatabaseSync } from 'node:sqlite'
import type { SnapshotSink, SnapshotSource } from '../core/index.ts'

/** Changes a database in short steps. Each call of the returned iterator's `next` performs one step. */
export type Edit = (db: DatabaseSync) => Iterator<void>

/** The place where a SQLite database is kept: a file (`FileMedium`), or memory in a simulation (`MemoryMedium`). */
export interface Medium {
  /** The current connection. Read it anew each time: installing a snapshot replaces it, and `commit` may reopen it. */
  readonly db: DatabaseSync
  /** Commits the open transaction. */
  commit(): void
  /** Returns the pages of the database as of the last commit. No transaction may be open. */
  snapshot(): SnapshotSource
  /**
   * Returns a sink that receives the pages of a snapshot, which then replace the database. Before that, `adjust` is run
   * on the received database, in a transaction, to check and edit it.
   */
  install(adjust: Edit): SnapshotSink
  /** Only for a file: reads the whole database, and throws if it is damaged. */
  verifyAll?(): void
  /** Only for a file: whether a statement that rewrites the whole database could run out of disk space. */
  mayLackSpace?(): boolean
  close(): void
}

/** The size of a snapshot's chunks. */
export const chunkBytes: number = 256 * 1024
