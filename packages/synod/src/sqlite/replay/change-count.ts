/**
 * Running an EXPLAIN of a write sets the _change count_, which `changes()` returns, to 0. Members do not all run the same
 * ones: the user's EXPLAIN is not recorded, and `mayRunAction` runs one only when a member first meets a statement.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { scanTokens } from '../statements/sql-tokens.ts'
import type { StatementParts } from '../commands/statements/statement-parts.ts'

/** Sets the count to an earlier value. SQLite allows that only by writing as many rows. */
export function restoreChangeCount(db: DatabaseSync, count: number): void {
  // Writing the same rowid each time leaves `last_insert_rowid()` as it is.
  db.exec(`
    DELETE FROM temp.synod_reset;
    WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${count})
    REPLACE INTO temp.synod_reset (rowid) SELECT last_insert_rowid() FROM numbers WHERE n <= ${count}`)
}

/** Returns the reason to refuse a write for which `mayRunAction` runs, if it reads the count of the previous write. */
export function refusalOfChangeCount(db: DatabaseSync, parts: StatementParts): string | undefined {
  if (parts.callersOf('changes').every((part) => readsOnlyOwnCount(db, part))) return undefined

  return (
    'while foreign keys are off, a write cannot use changes(), because its result can differ between members: pass ' +
    'the `rowsAffected` of the previous write as an argument, or run this with `PRAGMA foreign_keys = ON`'
  )
}

/** Whether a part is a trigger that calls `changes()` only after a write of its own, which has replaced the count. */
function readsOnlyOwnCount(db: DatabaseSync, part: string): boolean {
  const trigger = db.prepare(`SELECT sql FROM sqlite_master WHERE type = 'trigger' AND lower(name) = ?`).get(part)
  if (trigger === undefined) return false

  let previous = ''
  let isInWrite = false
  for (const { word, name } of scanTokens(String(trigger['sql']))) {
    if (word === ';' && isInWrite) return true
    if (word === '(' && previous === 'changes') return false

    if (previous === 'begin' || previous === ';') isInWrite = /^(INSERT|REPLACE|UPDATE|DELETE)$/.test(word)
    previous = name.toLowerCase()
  }
  return false
}
