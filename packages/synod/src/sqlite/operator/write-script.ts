/**
 * Checks and runs the statements of `synod replicate sql --write`. The storage applies its usual rules to each.
 *
 * @module
 */
import { andThen, inSequence, orElse, type Eventual } from '../../platform/eventual.ts'
import { isError, messageOf } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import { dryRunCode, type WriteRequest, type WriteResult } from '../../replicate/admin/sql-access.ts'
import { SqlError, type SqlChange } from '../interactive/contract.ts'
import { isReadOnly, kindOf, verbOf } from '../interactive/statement-kind.ts'
import { splitStatements } from '../statements/split-statements.ts'
import { foldCase, scanTokens, tokensOf, type Token } from '../statements/sql-tokens.ts'
import { refuseParameters } from './parameters.ts'

/** An open transaction. */
export interface ScriptTarget {
  /** Runs one statement, and returns the number of rows that it has changed. */
  execute(sql: string): Eventual<number>
  /** Throws if the transaction could not be committed. */
  finish(): Eventual<void>
}

/** An error shows this many characters of its statement. */
const shownLength = 80

/** Throws if the transaction must be rolled back, as it is at the end of a dry run. */
export function runScript({ sql, isDryRun }: WriteRequest, target: ScriptTarget): Eventual<WriteResult> {
  const statements = withoutOwnTransaction(splitStatements(sql))
  if (statements.length === 0) throw new Error('the SQL contains no statement')

  const counts = inSequence(statements, (statement, at) =>
    orElse(
      () => changesOf(statement, target),
      (error) => {
        throw withPlace(error, at + 1, statement)
      },
    ),
  )

  return andThen(counts, (all) => {
    const result = { statements: statements.length, changes: all.reduce((sum, count) => sum + count, 0) }
    if (!isDryRun) return result

    return andThen(target.finish(), () => {
      throw Object.assign(new Error('the dry run has ended'), { code: dryRunCode, data: result })
    })
  })
}

/** Checks and runs a statement. */
function changesOf(statement: string, target: ScriptTarget): Eventual<number> {
  const tokens = [...scanTokens(statement)]
  checkStatement(statement, tokens)

  return andThen(target.execute(statement), (changed) => (kindOf(verbOf(tokens)) === 'write' ? changed : 0))
}

/** Like `runScript`, in a transaction of `synod/libsql`. */
export function runScriptIn(change: SqlChange, request: WriteRequest): Eventual<WriteResult> {
  const execute = (sql: string): Eventual<number> =>
    andThen(change.execute(sql, []), (outcome) => {
      if (outcome.type === 'failure') throw new SqlError(outcome)
      return outcome.changes
    })
  return runScript(request, { execute, finish: () => andThen(change.flush?.(), () => change.finish()) })
}

/** Tools enclose their output in BEGIN and COMMIT. The script is one transaction anyway. */
function withoutOwnTransaction(statements: readonly string[]): readonly string[] {
  const wordsAt = (at: number): string => tokensOf(statements.at(at) ?? '').join(' ')

  const begins = /^BEGIN( DEFERRED| IMMEDIATE| EXCLUSIVE)?( TRANSACTION)? ;$/.test(wordsAt(0))
  const commits = /^(COMMIT|END)( TRANSACTION)?( ;)?$/.test(wordsAt(-1))
  return begins && commits ? statements.slice(1, -1) : statements
}

function checkStatement(sql: string, tokens: readonly Token[]): void {
  const verb = verbOf(tokens) ?? ''
  const hasWord = (wanted: string): boolean => tokens.some(({ word }) => word === wanted)

  const controlsTransaction = ['BEGIN', 'COMMIT', 'END'].includes(verb) || (verb === 'ROLLBACK' && !hasWord('TO'))
  if (controlsTransaction)
    throw new Error('all statements run as one transaction: remove this one. To roll back, use --dry-run')

  if (verb === 'PRAGMA' && isReadOnly(sql)) throw new Error('this pragma would have no effect: remove it')
  if (isReadOnly(sql)) throw new Error('--write prints no rows: run this query without it')
  if (hasWord('RETURNING')) throw new Error('--write prints no rows: remove RETURNING')
  refuseParameters(tokens)

  // Nothing can interrupt a write.
  if (hasRecursion(tokens))
    throw new Error(
      'a recursive query might never end, and would then block the member: run it without --write, and list its ' +
        'results in the statement',
    )
}

/**
 * Whether a common table expression has a UNION, and mentions its own name. The keyword RECURSIVE is optional, so it
 * says nothing. An expression has the form `name (columns) AS NOT MATERIALIZED (body)`, where only `name AS (body)` is
 * required.
 */
function hasRecursion(tokens: readonly Token[]): boolean {
  return tokens.some(({ word }, at) => {
    if (word !== 'AS') return false

    let opening = at + 1
    while (['NOT', 'MATERIALIZED'].includes(tokens[opening]?.word ?? '')) opening++
    if (tokens[opening]?.word !== '(') return false

    const hasColumns = tokens[at - 1]?.word === ')'
    const nameAt = hasColumns ? partnerOf(tokens, at - 1, -1) - 1 : at - 1
    const name = foldCase(tokens[nameAt]?.name ?? '')
    const body = tokens.slice(opening, partnerOf(tokens, opening, 1))
    return body.some((token) => token.word === 'UNION') && body.some((token) => foldCase(token.name) === name)
  })
}

/** Returns the position of the parenthesis that matches the one at `start`, or a position outside the tokens. */
function partnerOf(tokens: readonly Token[], start: number, direction: 1 | -1): number {
  let depth = 0
  for (let at = start; ; at += direction) {
    const word = tokens[at]?.word
    if (word === '(') depth++
    if (word === ')') depth--
    if (depth === 0 || word === undefined) return at
  }
}

function withPlace(error: unknown, number: number, statement: string): unknown {
  if (error instanceof StorageFailure || !isError(error)) return error

  const line = statement.replaceAll(/\s+/g, ' ')
  const shown = line.length > shownLength ? `${line.slice(0, shownLength).toWellFormed()}…` : line
  return new Error(`${messageOf(error)}\nin statement ${number}: ${shown}`)
}
