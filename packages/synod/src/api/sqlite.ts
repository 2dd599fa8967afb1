/**
 * A state machine for `replicate` that keeps its state in a SQLite database.
 *
 * @module
 */
export { sqlite, type SqliteMachine, type SqliteOptions } from '../sqlite/index.ts'
export type {
  Database,
  PrepareOptions,
  Query,
  ReadonlyDatabase,
  SqlParameters,
  SqlRow,
  SqlValue,
  Statement,
} from '../sqlite/index.ts'
export { exportDatabase } from '../sqlite/transfer/export.ts'
export { backupFromDatabase, type DatabaseBackupOptions } from '../sqlite/transfer/import.ts'
