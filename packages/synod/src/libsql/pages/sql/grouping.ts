/**
 * Decides whether statements that the program has run one by one may share a transaction, which is faster.
 *
 * @module
 */
import type { Database } from './database.ts'

/**
 * A deferred foreign key is checked only at a commit, and a virtual table may keep a part of a statement that fails.
 * LIKE would depend on the client's `case_sensitive_like`, and the columns of `*` on its `full_column_names`.
 */
const selectObstacle = `SELECT 1 FROM (SELECT type, rootpage, sql FROM sqlite_master
    UNION ALL SELECT type, rootpage, sql FROM sqlite_temp_master)
  WHERE type = 'table' AND (rootpage = 0 OR upper(sql) GLOB '*INITIALLY*DEFERRED*') LIMIT 1`

/** The first of these settings lasts for one transaction, and with the second, a statement may edit the schema. */
export const groupObstacles: readonly string[] = ['defer_foreign_keys', 'writable_schema']

/** Whether an INSERT, UPDATE or DELETE does the same inside a transaction as outside, unless it fails. */
export function allowsGrouping(db: Database): boolean {
  return db.rows(selectObstacle).length === 0
}
