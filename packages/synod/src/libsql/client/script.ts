/**
 * Splits a script into its statements, and those into the parts that are committed together.
 *
 * @module
 */
import { leadingTokensOf, withoutByteOrderMark } from '../../sqlite/statements/sql-tokens.ts'
import { beginsTransaction, TransactionExtent } from './control.ts'
import { type Statement, statementWithoutValues } from './statement.ts'

const triggerStart = /^(?:EXPLAIN (?:QUERY PLAN )?)?CREATE (?:TEMP |TEMPORARY )?TRIGGER /

export function splitScript(script: string): Statement[] {
  if (typeof script !== 'string') throw new TypeError('a script must be a string')

  const statements: Statement[] = []
  let rest = withoutByteOrderMark(script)
  for (;;) {
    const { tokens, start, length } = leadingTokensOf(rest)
    if (tokens.length === 0) return statements

    const isTrigger = triggerStart.test(tokens.slice(0, 7).join(' '))
    const end = isTrigger ? endOfTrigger(rest, length) : length
    statements.push(statementWithoutValues(rest.slice(start, end)))
    rest = rest.slice(end)
  }
}

/** A trigger's body has semicolons of its own. Its `END` follows one of them, which the `END` of a `CASE` never does. */
function endOfTrigger(sql: string, afterFirstSemicolon: number): number {
  let end = afterFirstSemicolon
  while (end < sql.length) {
    const { tokens, length } = leadingTokensOf(sql.slice(end))
    end += length
    if (tokens[0] === 'END') break
  }
  return end
}

/** Consecutive statements of a script. */
export interface ScriptPart {
  /**
   * - `autocommit`: ordinary statements outside a transaction. If one fails, the earlier ones remain.
   * - `commit`, `rollback`: a transaction, by the way it ends. One that the script leaves open is rolled back.
   * - `control`: one statement for the connection itself.
   */
  readonly type: 'autocommit' | 'commit' | 'rollback' | 'control'
  /** The statements to run, which exclude a transaction's `BEGIN`, `COMMIT` and `ROLLBACK`. */
  readonly statements: readonly Statement[]
  /** The index in the script of the first statement after this part. */
  readonly end: number
}

/** Returns the part that begins at `start`, where no transaction is open. It has at most `maxAutocommits` lone statements. */
export function partAt(script: readonly Statement[], start: number, maxAutocommits: number): ScriptPart {
  const control = script[start]?.control

  if (control === undefined) {
    const limit = Math.min(script.length, start + maxAutocommits)
    let end = start + 1
    while (end < limit && script[end]?.control === undefined) end++
    return { type: 'autocommit', statements: script.slice(start, end), end }
  }

  if (!beginsTransaction(control))
    return { type: 'control', statements: script.slice(start, start + 1), end: start + 1 }

  const first = control.type === 'begin' ? start + 1 : start
  const extent = new TransactionExtent(control)
  for (let index = start + 1; index < script.length; index++) {
    const ending = extent.follow(script[index]?.control)
    if (ending !== undefined) return { type: ending, statements: script.slice(first, index), end: index + 1 }
  }
  return { type: 'rollback', statements: script.slice(first), end: script.length }
}
