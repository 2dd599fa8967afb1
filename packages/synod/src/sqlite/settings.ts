/**
 * SQLite keeps two kinds of settings in memory, and does not always update them when their rows change or are rolled back:
 * the planner's statistics, and the options of an FTS5 table. Members would then have different settings, and choose
 * other rows for the same statement: for example after a restart, or after a leader has run a command and undone it.
 *
 * `Connection` therefore reloads them after each change that may have written such rows.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import type { SpecialTables } from './sql-rules.ts'

/** Whether the rows of this table are such settings. `shadows` are the tables in which virtual tables keep their data. */
export function holdsSettings(table: string, { shadows }: SpecialTables): boolean {
  return table.startsWith('sqlite_stat') || (table.endsWith('_config') && shadows.has(table))
}

/** Makes the connection read the schema and the settings again, as a new one would. It may be in a transaction. */
export function reloadSettings(db: DatabaseSync): void {
  // The reset reopens the full-text tables. A savepoint first makes them write the index entries that they have buffered.
  db.exec('SAVEPOINT flush; RELEASE flush')
  db.exec('PRAGMA writable_schema = RESET')
}
