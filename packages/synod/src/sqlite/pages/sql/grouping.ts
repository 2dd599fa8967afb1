/**
 * Decides whether statements that the program has run one by one may share a transaction, which is faster.
 *
 * @module
 */
import type { Database } from './database.ts'

/** A deferred foreign key is checked only at a commit, and a virtual table may keep a part of a statement that fails. */
const selectObstacle = `SELECT 1 FROM (SELECT * FROM sqlite_master UNION ALL SELECT * FROM sqlite_temp_master)
  WHERE type = 'table' AND (rootpage = 0 OR sql LIKE '%INITIALLY%DEFERRED%') LIMIT 1`

/** Whether an INSERT, UPDATE or DELETE does the same inside a transaction as outside, unless it ends that transaction. */
export function allowsGrouping(db: Database): boolean {
  return db.rows(selectObstacle).length === 0
}
