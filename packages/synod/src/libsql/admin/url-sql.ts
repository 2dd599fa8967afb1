/**
 * The queries and writes of `synod replicate sql --url`. They follow the rules of sqlite/operator, but as steps of one
 * batch, because the URL runs no code of the command's.
 *
 * @module
 */
import { messageOf, Unknown } from '../../core/index.ts'
import type { QueryResult, WriteResult } from '../../replicate/admin/sql-access.ts'
import { kindOf, verbOf } from '../../sqlite/statements/statement-kind.ts'
import { onlyQueryIn, wholeResultAdvice } from '../../sqlite/operator/query.ts'
import { rowidCheckOf } from '../../sqlite/operator/rowid-check.ts'
import {
  planOf,
  pragmaOf,
  withPlace,
  type ScriptPlan,
  type ScriptStatement,
} from '../../sqlite/operator/script-plan.ts'
import { checkStatement } from '../../sqlite/operator/write-checks.ts'
import { expectedKeysAdvice, violationAdvice } from '../../sqlite/operator/write-script.ts'
import { outerTokensOf, scanTokens } from '../../sqlite/statements/sql-tokens.ts'
import { textLiteral } from '../../sqlite/tables.ts'
import { rejected, runSteps, StepFailed, type StepResult, type UrlEndpoint } from './url-endpoint.ts'

/** Throws `Rejected` or `Unknown`. */
export async function queryAtUrl(
  endpoint: UrlEndpoint,
  script: string,
  limit: number,
  signal: AbortSignal,
): Promise<QueryResult> {
  const query = rejecting(() => withLimit(onlyQueryIn(script), limit))

  // A query can write too, as one with FTS4's `optimize` does, so it is rolled back. `PRAGMA query_only` would prevent
  // that as well, but a setting waits for the write lock, and ends a slow transaction of the application.
  const results = await runSteps(endpoint, ['BEGIN READONLY', query, 'ROLLBACK'], signal).catch((error: unknown) => {
    if (!(error instanceof StepFailed)) throw error
    throw rejected(error.code === 'SQLITE_TOOBIG' ? `${error.message}. ${wholeResultAdvice}` : error.message)
  })
  return limited(results[1], limit)
}

/** Whether the token's connections begin with foreign keys on. Those of the migration token do not. Throws `Rejected`. */
export async function beginsWithForeignKeys(endpoint: UrlEndpoint, signal: AbortSignal): Promise<boolean> {
  const [result] = await runSteps(endpoint, ['PRAGMA foreign_keys'], signal).catch((error: unknown) => {
    throw error instanceof StepFailed || error instanceof Unknown ? rejected(error.message) : error
  })
  return result?.rows[0]?.[0] !== 0
}

function rejecting<Result>(check: () => Result): Result {
  try {
    return check()
  } catch (error) {
    throw rejected(messageOf(error))
  }
}

/** Asks for one more row than the limit, which shows whether there are more. Some statements cannot take a LIMIT. */
function withLimit(sql: string, limit: number): string {
  const tokens = [...outerTokensOf(sql)].filter(({ word }) => word !== ';')
  const lastClause = tokens.findLast(({ word }) => ['SELECT', 'VALUES', 'LIMIT'].includes(word))

  const takesLimit = kindOf(verbOf(tokens)) === 'query' && lastClause?.word === 'SELECT'
  return takesLimit ? `${sql.slice(0, tokens.at(-1)?.end)} LIMIT ${limit + 1}` : sql
}

function limited(result: StepResult | undefined, limit: number): QueryResult {
  const { columns = [], rows = [] } = result ?? {}
  return { columns, rows: rows.slice(0, limit), cutBy: rows.length > limit ? 'limit' : null }
}

export interface UrlWrite {
  readonly sql: string
  readonly isDryRun: boolean
  /** If this is set, the script may have queries, and each returns up to this many rows. */
  readonly rowLimit: number | undefined
}

export interface UrlWriteResult extends WriteResult {
  readonly queries: readonly QueryResult[]
}

interface Step {
  readonly sql: string
  /** `counters` follows each statement of a dry run. `setting` reports whether foreign keys are on. */
  readonly role: 'statement' | 'query' | 'violations' | 'counters' | 'setting' | 'control'
  /** The script's statement that an error must name. */
  readonly source?: ScriptStatement
}

/** Runs a script as one transaction. Throws `Rejected` or `Unknown`. */
export async function writeAtUrl(endpoint: UrlEndpoint, write: UrlWrite, signal: AbortSignal): Promise<UrlWriteResult> {
  const usualPlan = rejecting(() => planOf(write.sql))

  // A script without the pragma leaves the connection as it is, and so need not know its setting.
  const beginsWithKeys = !usualPlan.setsKeys || (await beginsWithForeignKeys(endpoint, signal))
  const plan = beginsWithKeys ? usualPlan : planOf(write.sql, false)
  const steps = rejecting(() => stepsOf(plan, beginsWithKeys, write))

  const statements = steps.map(({ sql }) => sql)
  const results = await runSteps(endpoint, statements, signal).catch((error: unknown) => {
    throw error instanceof StepFailed ? rejected(explain(error, steps[error.step])) : error
  })
  return { statements: plan.statements.length, ...totalsOf(steps, results, write.rowLimit ?? 0) }
}

function stepsOf(plan: ScriptPlan, beginsWithKeys: boolean, { isDryRun, rowLimit }: UrlWrite): Step[] {
  const { statements, keysOff, expectsKeys } = plan
  const needsKeys = keysOff === undefined

  const steps: Step[] = []
  if (needsKeys !== beginsWithKeys) steps.push({ sql: foreignKeysPragma(needsKeys), role: 'control' })
  steps.push({ sql: 'PRAGMA foreign_keys', role: 'setting' }, { sql: 'BEGIN IMMEDIATE', role: 'control' })

  for (const statement of statements) {
    steps.push(stepOf(statement, rowLimit))
    if (isDryRun) steps.push({ sql: 'SELECT total_changes(), changes()', role: 'counters' })
  }

  if (expectsKeys !== undefined) steps.push(violationCheck(expectsKeys, undefined, expectedKeysAdvice))
  const rowidCheck = rowidCheckOf(plan)
  if (rowidCheck !== undefined) steps.push(failingStep(rowidCheck))

  steps.push({ sql: isDryRun ? 'ROLLBACK' : 'COMMIT', role: 'control' })
  return steps
}

export function foreignKeysPragma(isOn: boolean): string {
  return `PRAGMA foreign_keys = ${isOn ? 'ON' : 'OFF'};`
}

function stepOf(source: ScriptStatement, rowLimit: number | undefined): Step {
  const { sql } = source
  const pragma = pragmaOf(source)
  if (pragma?.name === 'foreign_key_check') return violationCheck(source, pragma.value, violationAdvice)

  const tokens = [...scanTokens(sql)]
  const isQuery = rowLimit !== undefined && kindOf(verbOf(tokens)) === 'query'
  try {
    if (isQuery) return { sql: withLimit(onlyQueryIn(sql), rowLimit), role: 'query', source }

    checkStatement(sql, tokens)
    return { sql, role: 'statement', source }
  } catch (error) {
    throw withPlace(error, source)
  }
}

function violationCheck(source: ScriptStatement, table: string | undefined, advice: string): Step {
  const problem = `'a row of ' || "table" || ' would refer to a row that ' || parent || ${textLiteral(` lacks: ${advice}`)}`
  const violations = `pragma_foreign_key_check${table === undefined ? '' : `(${textLiteral(table)})`}`
  return { ...failingStep(`SELECT ${problem} AS problem FROM ${violations} LIMIT 1`), source }
}

/**
 * Fails with the column `problem` if the query has a row. Only an error stops a batch, and RAISE needs a trigger. So the
 * message becomes a JSON path, which SQLite refuses.
 */
function failingStep(query: string): Step {
  return { sql: `SELECT json_extract('{}', problem) FROM (${query})`, role: 'violations' }
}

function explain({ message }: StepFailed, step: Step | undefined): string {
  const violation = step?.role === 'violations' ? /JSON path.*?'(.*)'/s.exec(message)?.[1] : undefined
  const problem = violation?.replaceAll("''", "'") ?? message
  return step?.source === undefined ? problem : messageOf(withPlace(new Error(problem), step.source))
}

function totalsOf(
  steps: readonly Step[],
  results: readonly StepResult[],
  rowLimit: number,
): Omit<UrlWriteResult, 'statements'> {
  const queries: QueryResult[] = []
  let hasForeignKeys = true
  let changes = 0
  let indirectChanges = 0
  let totalChanges = 0
  let verb: string | undefined

  for (const [at, { sql, role }] of steps.entries()) {
    const result = results[at]
    const [first = 0, second = 0] = result?.rows[0] ?? []

    if (role === 'setting') hasForeignKeys = first !== 0
    if (role === 'query') queries.push(limited(result, rowLimit))

    if (role !== 'counters') {
      verb = verbOf(outerTokensOf(sql))
      if (kindOf(verb) === 'write') changes += result?.changes ?? 0
      continue
    }

    // See `countIndirectChanges` in write-script.ts.
    const added = Number(first) - totalChanges
    totalChanges = Number(first)
    if (added > 0 && (kindOf(verb) === 'write' || verb === 'DROP')) indirectChanges += added - Number(second)
  }

  return {
    queries,
    changes,
    ...(indirectChanges > 0 && { indirectChanges }),
    ...(!hasForeignKeys && { foreignKeys: false }),
  }
}
