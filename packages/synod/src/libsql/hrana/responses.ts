/**
 * Writes the body of a response. The JSON is put together from strings, which is much faster than an object per value.
 *
 * @module
 */
import type { SqlValue } from '../../sqlite/database.ts'
import type { SqlResult } from '../sql/contract.ts'
import { isReadOnly } from '../../sqlite/statements/statement-kind.ts'
import { isInsert, tryStatementOf, type Statement } from '../pages/sql/statement.ts'
import { scanTokens, tokensOf } from '../../sqlite/statements/sql-tokens.ts'
import { controlOf } from '../client/control.ts'
import type { StatementError } from './errors.ts'
import type { UrlHost } from './host.ts'
import { Output, type Part } from './output.ts'
import type { Endpoint } from './requests.ts'

/** The parts of a statement's result, each in JSON. */
export interface EncodedResult {
  readonly type: 'result'
  readonly columns: string
  /** In the form of the message's endpoint. */
  readonly rows: readonly Part[]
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

/** Encoding this many characters takes some milliseconds. In between, the member serves its peers. */
const sliceLength = 2 ** 19
/** A longer value is encoded in pieces. This is a multiple of 3, so that those of a blob need no padding. */
const pieceLength = 3 * 2 ** 14

const rowForms = {
  pipeline: { separator: ',', opening: '[', closing: ']' },
  cursor: { separator: '', opening: '{"type":"row","row":[', closing: ']}\n' },
}

export interface Encoding {
  readonly sql: string
  readonly wantsRows: boolean
  readonly durationMs: number
}

export async function encodeResult(
  result: SqlResult,
  { sql, wantsRows, durationMs }: Encoding,
  endpoint: Endpoint,
  host: UrlHost,
): Promise<EncodedResult> {
  const { separator, opening, closing } = endpoint === 'cursor' ? rowForms.cursor : rowForms.pipeline
  const rows = new Output()
  let sliceEnd = sliceLength

  for (const values of wantsRows ? result.rows : []) {
    rows.add(rows.length === 0 ? opening : separator + opening)
    addValues(rows, values)
    rows.add(closing)

    if (rows.length < sliceEnd) continue
    sliceEnd = rows.length + sliceLength
    await host.nextTick()
  }

  const statement = tryStatementOf(sql)
  const counts = countsJson(result, statement)
  const statistics = statisticsJson(result, statement, durationMs)
  return { type: 'result', columns: columnsJson(result), rows: rows.parts, counts, statistics, length: rows.length }
}

function addValues(output: Output, values: readonly SqlValue[]): void {
  let separator = ''

  for (const value of values) {
    const isLong = (typeof value === 'string' || ArrayBuffer.isView(value)) && value.length > pieceLength
    if (isLong) addLongValue(output, separator, value)
    else output.add(separator + valueJson(value))
    separator = ','
  }
}

/** If a piece ends inside a surrogate pair, both halves are escaped, and every parser joins them again. */
function addLongValue(output: Output, separator: string, value: string | Uint8Array): void {
  const isText = typeof value === 'string'
  output.add(separator + (isText ? '{"type":"text","value":"' : '{"type":"blob","base64":"'))

  for (let start = 0; start < value.length; start += pieceLength) {
    const end = start + pieceLength
    output.add(isText ? JSON.stringify(value.slice(start, end)).slice(1, -1) : base64Of(value.subarray(start, end)))
  }
  output.add('"}')
}

function valueJson(value: SqlValue): string {
  if (value === null) return '{"type":"null"}'
  if (typeof value === 'bigint') return `{"type":"integer","value":"${value}"}`
  if (typeof value === 'string') return `{"type":"text","value":${JSON.stringify(value)}}`
  if (typeof value === 'number') return `{"type":"float","value":${floatJson(value)}}`
  return `{"type":"blob","base64":"${base64Of(value)}"}`
}

/** The Go client reads a blob with padding as NULL. */
function base64Of(blob: Uint8Array): string {
  const padded = Buffer.from(blob.buffer, blob.byteOffset, blob.length).toString('base64')
  return padded.slice(0, Math.ceil((blob.length * 4) / 3))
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
export function pipelineBody(baton: string | undefined, replies: readonly Reply[]): Uint8Array {
  const output = new Output()
  output.add(`{${batonJson(baton)},"results":[`)

  for (const [at, reply] of replies.entries()) {
    if (at > 0) output.add(',')
    addReply(output, reply)
  }

  output.add(']}')
  return output.toBytes()
}

function addReply(output: Output, reply: Reply): void {
  if (reply.type === 'error') return output.add(JSON.stringify(reply))
  output.add(`{"type":"ok","response":{"type":"${reply.type}"`)

  if (reply.type === 'execute') addResult(output, ',"result":', reply.result)
  if (reply.type === 'batch') addBatch(output, ',"result":', reply.steps)
  if (reply.type === 'describe') output.add(`,"result":${reply.description}`)
  if (reply.type === 'get_autocommit') output.add(`,"is_autocommit":${reply.isAutocommit}`)
  output.add('}}')
}

function addResult(output: Output, prefix: string, { columns, rows, counts, statistics }: EncodedResult): void {
  output.add(`${prefix}{"cols":${columns},"rows":[`)
  output.addParts(rows)
  output.add(`],${counts},${statistics}}`)
}

function addBatch(output: Output, prefix: string, steps: readonly StepOutcome[]): void {
  output.add(`${prefix}{"step_results":[`)

  for (const [at, step] of steps.entries()) {
    const separator = at > 0 ? ',' : ''
    if (step?.type === 'result') addResult(output, separator, step)
    else output.add(`${separator}null`)
  }

  const errors = steps.map((step) => (step?.type === 'error' ? step.error : null))
  output.add(`],"step_errors":${JSON.stringify(errors)}}`)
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

// Version 1

export function resultBody(reply: Reply): Uint8Array {
  const output = new Output()
  if (reply.type === 'execute') addResult(output, '{"result":', reply.result)
  if (reply.type === 'batch') addBatch(output, '{"result":', reply.steps)

  output.add('}')
  return output.toBytes()
}

// Cursors

/** The first line has the baton, which depends on the outcome. So a cursor's batch has run before it is sent. */
export function cursorBody(baton: string | undefined, replies: readonly Reply[]): Uint8Array {
  const output = new Output()
  output.add(`{${batonJson(baton)}}\n`)

  for (const reply of replies) {
    if (reply.type === 'error') output.add(`${JSON.stringify(reply)}\n`)
    if (reply.type === 'batch') for (const [step, outcome] of reply.steps.entries()) addStep(output, step, outcome)
  }
  return output.toBytes()
}

function addStep(output: Output, step: number, outcome: StepOutcome): void {
  if (outcome?.type === 'error') output.add(`${JSON.stringify({ type: 'step_error', step, error: outcome.error })}\n`)
  if (outcome?.type !== 'result') return

  output.add(`{"type":"step_begin","step":${step},"cols":${outcome.columns}}\n`)
  output.addParts(outcome.rows)
  output.add(`{"type":"step_end",${outcome.counts}}\n`)
}
