import { codeOf } from '../../../sqlite/node-sqlite.ts'
import type { Database } from './database.ts'

const selectTables = `SELECT name FROM main.sqlite_master
  WHERE type = 'table' AND rootpage = 0 AND upper(sql) GLOB '*USING*FTS5*'`

/**
 * FTS5 caches the structure of its index, and notices another connection's commit only when a cursor is opened. The
 * integrity check opens none, and would call a sound index corrupt. So this opens a cursor on each table first.
 */
export function refreshFullTextTables(db: Database): void {
  for (const [name] of db.rows(selectTables)) {
    try {
      db.exec(`SELECT 1 FROM main."${String(name).replaceAll('"', '""')}" WHERE rowid = 0`)
    } catch (error) {
      // It is for the integrity check to say what is wrong with the table.
      if (codeOf(error) === 0) throw error
    }
  }
}
