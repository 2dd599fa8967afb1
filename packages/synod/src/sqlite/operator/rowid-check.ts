/**
 * Refuses a script that copies a search index, and renumbers any table. Only an import finds out whether the index
 * refers to that table, and can rebuild it.
 *
 * @module
 */
import { firstWordOf } from '../statements/sql-tokens.ts'
import { textLiteral } from '../tables.ts'
import { FilledTables, keepRowidsAdvice } from '../transfer/filled-tables.ts'
import type { ScriptPlan } from './script-plan.ts'

const consequence =
  ', which the SQL leaves out, and would then find other rows. Start a cluster from it with `synod replicate import`, ' +
  `or use ${keepRowidsAdvice}`

/**
 * Returns a query for the end of the script's transaction. If it has a row, its column `problem` says why the script
 * must be rolled back. Most scripts need none.
 */
export function rowidCheckOf({ statements }: ScriptPlan): string | undefined {
  const filled = new FilledTables()
  for (const { sql } of statements) {
    const word = firstWordOf(sql)
    if (word === 'INSERT' || word === 'REPLACE') filled.noteInsert(sql)
  }
  if (filled.possibleIndexes.length === 0) return undefined

  return `SELECT 'the search index ' || copied.name || ' may refer to the rowids of table ' || renumbered.name
      || ${textLiteral(consequence)} AS problem
    FROM (${filled.copiedIndexesQuery}) AS copied, (${filled.renumberedTablesQuery}) AS renumbered LIMIT 1`
}
