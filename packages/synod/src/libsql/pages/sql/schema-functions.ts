/**
 * Finds the tables whose own definition calls a function that may be slow. SQLite's authorizer reports no call in a
 * `CHECK`, a generated column or an index, except to the statement that creates it.
 *
 * @module
 */
import { foldCase } from '../../../sqlite/statements/sql-tokens.ts'
import { isQuickFunction } from './attempts.ts'
import type { Database } from './database.ts'

/** The names are in lower case. A table may be listed needlessly, as for `instr(` inside a text. */
export interface TablesWithSlowFunctions {
  readonly whenRead: ReadonlySet<string>
  readonly whenWritten: ReadonlySet<string>
}

/** A call lies inside the parentheses of its table or index, or behind them in the `WHERE` of a partial index. */
const selectCandidates = `SELECT tbl_name, sql FROM main.sqlite_master
  WHERE type IN ('table', 'index') AND sql GLOB '*(*(*'`

const calledName = /\b(\w+)["`\]]?\s*\(/g
const generatedColumn = /\bAS\s*\(/i

export function tablesWithSlowFunctions(db: Database): TablesWithSlowFunctions {
  const tables = { whenRead: new Set<string>(), whenWritten: new Set<string>() }
  const candidates = db.rows(selectCandidates)
  if (candidates.length === 0) return tables

  // Keywords and the names of types precede parentheses too.
  const functions = db.rows('PRAGMA function_list').map(([name]) => foldCase(String(name)))
  const slowFunctions = new Set(functions.filter((name) => !isQuickFunction(name)))

  for (const row of candidates) {
    const [table = '', sql = ''] = row.map((value) => foldCase(String(value)))
    const callsSlowFunction = [...sql.matchAll(calledName)].some(([, name = '']) => slowFunctions.has(name))
    if (!callsSlowFunction) continue

    tables.whenWritten.add(table)
    if (generatedColumn.test(sql)) tables.whenRead.add(table)
  }
  return tables
}
