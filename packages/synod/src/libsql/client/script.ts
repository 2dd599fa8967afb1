/**
 * Splits a script into its statements, and those into the parts that are committed together.
 *
 * @module
 */
import { splitStatements } from '../../sqlite/statements/split-statements.ts'
import { beginsWith } from '../../sqlite/statements/sql-tokens.ts'
import { beginsTransaction, TransactionExtent } from './control.ts'
import { type Statement, statementWithoutValues } from './statement.ts'

export function splitScript(script: string): Statement[] {
  if (typeof script !== 'string') throw new TypeError('a script must be a string')
  return splitStatements(script).map((sql) => statementWithoutValues(sql))
}

/** Consecutive statements of a script. */
export interface ScriptPart {
  /**
   * - `autocommit`: ordinary statements outside a transaction. If one fails, the earlier ones remain.
   * - `commit`, `rollback`: a transaction, by the way it ends.
   * - `unfinished`: a transaction that the script does not end. It is rolled back, and fails if it writes.
   * - `alone`: one statement for the connection itself, or one that cannot run in a transaction.
   */
  readonly type: 'autocommit' | 'commit' | 'rollback' | 'unfinished' | 'alone'
  /** The statements to run, which exclude a transaction's `BEGIN`, `COMMIT` and `ROLLBACK`. */
  readonly statements: readonly Statement[]
  /** The index in the script of the first statement after this part. */
  readonly end: number
}

function canShareTransaction(script: readonly Statement[], index: number): boolean {
  const statement = script[index]
  if (statement === undefined || statement.control !== undefined) return false

  // A commit would switch `defer_foreign_keys` off, although it is meant for the transaction that follows.
  const nextControl = script[index + 1]?.control
  const precedesTransaction = nextControl !== undefined && beginsTransaction(nextControl)
  return !beginsWith(statement.sql, 'vacuum') && !(precedesTransaction && beginsWith(statement.sql, 'pragma'))
}

/** Returns the part that begins at `start`, where no transaction is open. It has at most `maxAutocommits` lone statements. */
export function partAt(script: readonly Statement[], start: number, maxAutocommits: number): ScriptPart {
  const control = script[start]?.control

  if (canShareTransaction(script, start)) {
    const limit = Math.min(script.length, start + maxAutocommits)
    let end = start + 1
    while (end < limit && canShareTransaction(script, end)) end++
    return { type: 'autocommit', statements: script.slice(start, end), end }
  }

  if (control === undefined || !beginsTransaction(control))
    return { type: 'alone', statements: script.slice(start, start + 1), end: start + 1 }

  const first = control.type === 'begin' ? start + 1 : start
  const extent = new TransactionExtent(control)
  for (let index = start + 1; index < script.length; index++) {
    const ending = extent.follow(script[index]?.control)
    if (ending !== undefined) return { type: ending, statements: script.slice(first, index), end: index + 1 }
  }
  return { type: 'unfinished', statements: script.slice(first), end: script.length }
}
