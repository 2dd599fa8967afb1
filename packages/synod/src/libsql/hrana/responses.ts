/**
 * Writes the body of a response. The JSON is put together from strings, which is much faster than an object per value.
 *
 * @module
 */
import { setImmediate as nextTick } from 'node:timers/promises'
import type { SqlValue } from '../../sqlite/database.ts'
import type { SqlResult } from '../../sqlite/interactive/contract.ts'
import { isReadOnly } from '../../sqlite/interactive/statement-kind.ts'
import { isInsert, tryStatementOf, type Statement } from '../../sqlite/pages/sql/statement.ts'
import { scanTokens, tokensOf } from '../../sqlite/statements/sql-tokens.ts'
import { controlOf } from '../client/control.ts'
import type { StatementError } from './errors.ts'

/** The parts of a statement's result, each in JSON. */
export interface EncodedResult {
  readonly type: 'result'
  readonly columns: string
  readonly rows: readonly string[]
  /** The fields with the number of changes and the rowid. */
  readonly counts: string
  /** The fields with the rows read and written, and the duration. A cursor does not send them. */
  readonly statistics: string
  /** The total length of the rows. */
  readonly length: number
}

export interface Failure {
  readonly type: 'error'
  readonly error: StatementError
}

/** It is undefined for a step whose condition was false. */
export type StepOutcome = EncodedResult | Failure | undefined

/** The answer to one request of a stream. */
export type Reply =
  | Failure
  | { readonly type: 'execute'; readonly result: EncodedResult }
  | { readonly type: 'batch'; readonly steps: readonly StepOutcome[] }
  | { readonly type: 'describe'; readonly description: string }
  | { readonly type: 'get_autocommit'; readonly isAutocommit: boolean }
  | { readonly type: 'sequence' | 'store_sql' | 'close_sql' | 'close' }

/** Encoding this many values takes some milliseconds. In between, the member serves its peers. */
const valuesPerSlice = 20_000

export async function encodeResult(
  result: SqlResult,
  sql: string,
  wantsRows: boolean,
  durationMs: number,
): Promise<EncodedResult> {
  const rows: string[] = []
  const rowsPerSlice = Math.ceil(valuesPerSlice / result.columns.length)
  let length = 0

  for (const values of wantsRows ? result.rows : []) {
    const row = `[${values.map(valueJson).join(',')}]`
    length += row.length
    if (rows.push(row) % rowsPerSlice === 0) await nextTick()
  }

  const statement = tryStatementOf(sql)
  const counts = countsJson(result, statement)
  const statistics = statisticsJson(result, statement, durationMs)
  return { type: 'result', columns: columnsJson(result), rows, counts, statistics, length }
}

function valueJson(value: SqlValue): string {
  if (value === null) return '{"type":"null"}'
  if (typeof value === 'bigint') return `{"type":"integer","value":"${value}"}`
  if (typeof value === 'string') return `{"type":"text","value":${JSON.stringify(value)}}`
  if (typeof value === 'number') return `{"type":"float","value":${floatJson(value)}}`

  // The Go client reads a blob with padding as NULL.
  const padded = Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')
  return `{"type":"blob","base64":"${padded.slice(0, Math.ceil((value.length * 4) / 3))}"}`
}

function floatJson(value: number): string {
  // JSON has no infinity. SQLite's own JSON functions write a number that overflows too.
  if (!Number.isFinite(value)) return value > 0 ? '9e999' : '-9e999'
  if (Object.is(value, -0)) return '-0.0'

  // Without a fraction, Python would make it an `int`.
  const text = String(value)
  return /[.e]/.test(text) ? text : `${text}.0`
}

function columnsJson({ columns, columnTypes }: SqlResult): string {
  const declaredTypes = columnTypes.map((type) => (type === '' ? null : type))
  return JSON.stringify(columns.map((name, at) => ({ name, decltype: declaredTypes[at] })))
}

function countsJson(result: SqlResult, statement: Statement | undefined): string {
  const { lastInsertRowid } = result

  // Some clients remember every rowid that they get, even that of a COMMIT.
  const hasRowid = lastInsertRowid !== undefined && statement !== undefined && isInsert(statement)
  const rowid = hasRowid ? `"${lastInsertRowid}"` : 'null'
  return `"affected_row_count":${affectedRowsOf(result, statement)},"last_insert_rowid":${rowid}`
}

/** A write with RETURNING has one row for each that it has changed. */
function affectedRowsOf({ columns, rows, changes }: SqlResult, statement: Statement | undefined): number {
  return statement?.kind === 'write' && columns.length > 0 ? rows.length : changes
}

/** libSQL counts the rows that a statement visits. SQLite does not, so these are the rows returned and changed. */
function statisticsJson(result: SqlResult, statement: Statement | undefined, durationMs: number): string {
  const rows = `"rows_read":${result.rows.length},"rows_written":${affectedRowsOf(result, statement)}`
  return `${rows},"query_duration_ms":${durationMs.toFixed(3)}`
}

/** `base_url` stays null, because some clients would keep that address after its member has died. */
function batonJson(baton: string | undefined): string {
  return `"baton":${baton === undefined ? 'null' : `"${baton}"`},"base_url":null`
}

// Pipelines

/** `baton` is undefined if the stream was closed. */
export function pipelineBody(baton: string | undefined, replies: readonly Reply[]): string {
  const results = replies.map((reply) =>
    reply.type === 'error' ? JSON.stringify(reply) : `{"type":"ok","response":{${replyFields(reply)}}}`,
  )
  return `{${batonJson(baton)},"results":[${results.join(',')}]}`
}

function replyFields(reply: Exclude<Reply, Failure>): string {
  const type = `"type":"${reply.type}"`

  if (reply.type === 'execute') return `${type},"result":${resultJson(reply.result)}`
  if (reply.type === 'batch') return `${type},"result":${batchJson(reply.steps)}`
  if (reply.type === 'describe') return `${type},"result":${reply.description}`
  return reply.type === 'get_autocommit' ? `${type},"is_autocommit":${reply.isAutocommit}` : type
}

function resultJson({ columns, rows, counts, statistics }: EncodedResult): string {
  return `{"cols":${columns},"rows":[${rows.join(',')}],${counts},${statistics}}`
}

function batchJson(steps: readonly StepOutcome[]): string {
  const results = steps.map((step) => (step?.type === 'result' ? resultJson(step) : 'null'))
  const errors = steps.map((step) => (step?.type === 'error' ? step.error : null))
  return `{"step_results":[${results.join(',')}],"step_errors":${JSON.stringify(errors)}}`
}

export function descriptionJson(sql: string, result: SqlResult): string {
  const statement = tryStatementOf(sql)
  const names = statement === undefined ? [] : parameterNamesOf(statement)
  const parameters = JSON.stringify(names.map((name) => ({ name })))

  const flags = `"is_explain":${statement?.kind === 'explain'},"is_readonly":${isReadOnlyForSqlite(sql)}`
  return `{"params":${parameters},"cols":${columnsJson(result)},${flags}}`
}

/** As in `sqlite3_bind_parameter_name`, `?3` is the name of the third slot, unless that has another. */
function parameterNamesOf({ sql, slots }: Statement): (string | null)[] {
  const names = slots.names.map((name) => name ?? null)

  for (const { word } of scanTokens(sql)) {
    const at = /^\?\d/.test(word) ? Number(word.slice(1)) - 1 : -1
    if (names[at] === null) names[at] = word
  }
  return names
}

/** As in `sqlite3_stmt_readonly`, a statement that controls a transaction only reads, unless it takes the write lock. */
function isReadOnlyForSqlite(sql: string): boolean {
  const control = controlOf(sql)
  if (control === undefined) return isReadOnly(sql)

  const [, mode] = tokensOf(sql)
  return control.type !== 'begin' || (mode !== 'IMMEDIATE' && mode !== 'EXCLUSIVE')
}

// Cursors

/** The first line has the baton, which depends on the outcome. So a cursor's batch has run before it is sent. */
export function cursorBody(baton: string | undefined, replies: readonly Reply[]): string {
  const lines = [`{${batonJson(baton)}}`]

  for (const reply of replies) {
    if (reply.type === 'error') lines.push(JSON.stringify(reply))
    if (reply.type === 'batch') for (const [step, outcome] of reply.steps.entries()) addStep(lines, step, outcome)
  }
  return `${lines.join('\n')}\n`
}

function addStep(lines: string[], step: number, outcome: StepOutcome): void {
  if (outcome?.type === 'error') lines.push(JSON.stringify({ type: 'step_error', step, error: outcome.error }))
  if (outcome?.type !== 'result') return

  lines.push(`{"type":"step_begin","step":${step},"cols":${outcome.columns}}`)
  for (const row of outcome.rows) lines.push(`{"type":"row","row":${row}}`)
  lines.push(`{"type":"step_end",${outcome.counts}}`)
}
