/**
 * A state machine for `replicate` that keeps its state in a SQLite database.
 *
 * @module
 */
export { backupFromDatabase, type DatabaseBackupOptions } from '../sqlite/commands/transfer/import.ts'
export {
  sqlite,
  type Database,
  type ReadonlyDatabase,
  type SqliteMachine,
  type SqliteOptions,
  type SqlRow,
  type SqlValue,
} from '../sqlite/index.ts'
export { exportDatabase } from '../libsql/transfer/export.ts'
