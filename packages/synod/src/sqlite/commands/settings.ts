/**
 * SQLite stores two kinds of settings in tables, and caches them in memory: the query planner's statistics, and the
 * options of a full-text (FTS5) table. It does not always refresh that cache when the rows change or are rolled back.
 *
 * A member with a stale cache could choose other rows for a statement than a member that has just restarted. The same
 * goes for a leader that has run a command and undone it. So the settings are reloaded after each change that may have
 * written to those tables.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import type { SpecialTables } from './statements/sql-rules.ts'

/**
 * Whether a table stores such settings. Statistics are in `sqlite_stat1` and its siblings. A full-text table `notes`
 * has its options in `notes_config`, which is one of the `shadows`: the tables in which virtual tables keep their data.
 */
export function holdsSettings(table: string, { shadows }: SpecialTables): boolean {
  return table.startsWith('sqlite_stat') || (table.endsWith('_config') && shadows.has(table))
}

/** Makes the connection read the schema and the settings again, as a new one would. It may be in a transaction. */
export function reloadSettings(db: DatabaseSync): void {
  // The reset below reopens the full-text tables. They may have buffered index entries in memory, and a savepoint makes
  // them write those out first.
  db.exec('SAVEPOINT flush; RELEASE flush')
  db.exec('PRAGMA writable_schema = RESET')
}
