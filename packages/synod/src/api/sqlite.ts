/**
 * A state machine for `replicate` that keeps its state in a SQLite database.
 *
 * @module
 */
export { sqlite, type SqliteMachine } from '../sqlite/index.ts'
export type { PrepareOptions, Query, SqlParameters, SqlRow, SqlValue, Statement } from '../sqlite/index.ts'
export { exportDatabase } from '../sqlite/transfer/export.ts'
export { backupFromDatabase, type DatabaseBackupOptions } from '../sqlite/commands/transfer/import.ts'

// These are not deprecated. They come from `legacy` because they make the newer members of a database optional, which
// older test doubles lack.
export type { Database, ReadonlyDatabase, SqliteOptions } from './legacy/adapters/sqlite.ts'
