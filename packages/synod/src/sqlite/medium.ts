import type { DatabaseSync } from 'node:sqlite'
import type { SnapshotSink, SnapshotSource } from '../core/index.ts'

/** Changes a database in short steps. Each call of the iterator's `next` does one. */
export type Edit = (db: DatabaseSync) => Iterator<void>

/**
 * Where `SqliteStorage` keeps its database: in a file (`FileMedium`), or in memory for a simulation (`MemoryMedium`).
 */
export interface Medium {
  /** The connection. Installing a snapshot replaces it, and so may `commit`. */
  readonly db: DatabaseSync
  /** Commits the open transaction. */
  commit(): void
  /** Returns the pages of the database as of the last commit. No transaction may be open. */
  snapshot(): SnapshotSource
  /**
   * Returns a sink for a snapshot. `adjust` checks and edits the received database, in a transaction, before it replaces
   * the current one.
   */
  install(adjust: Edit): SnapshotSink
  /** Reads the whole database, and throws if it is damaged. */
  verifyAll?(): void
  /** Whether a statement that rewrites the whole database could run out of space. */
  mayLackSpace?(): boolean
  close(): void
}

/** The size of a snapshot's chunks. */
export const chunkBytes: number = 256 * 1024
