/**
 * The messages of a client, and their JSON. This follows the protocol's specification, and shares no code with the server.
 *
 * @module
 */
import type { Endpoint } from '../../../../../packages/synod/src/libsql/hrana/requests.ts'
import type { Statement, Value } from './statements.ts'

export type Condition =
  | { readonly type: 'ok' | 'error'; readonly step: number }
  | { readonly type: 'not'; readonly cond: Condition }
  | { readonly type: 'and' | 'or'; readonly conds: readonly Condition[] }
  | { readonly type: 'is_autocommit' }

export interface Step {
  readonly statement: Statement
  readonly condition?: Condition
}

export type Request =
  | { readonly type: 'execute' | 'describe'; readonly statement: Statement }
  | { readonly type: 'batch'; readonly steps: readonly Step[] }
  | { readonly type: 'sequence'; readonly script: readonly Statement[] }
  | { readonly type: 'store_sql'; readonly id: number; readonly statement: Statement }
  | { readonly type: 'close_sql'; readonly id: number }
  | { readonly type: 'get_autocommit' | 'close' }

export interface Message {
  /** A cursor has one request, which is a batch. */
  readonly endpoint: Endpoint
  readonly requests: readonly Request[]
}

export interface Result {
  readonly type: 'result'
  readonly columns: readonly string[]
  readonly rows: readonly (readonly Value[])[]
  readonly changes: number
  readonly rowid: string | null
  /** The numbers of rows. A cursor does not report them. */
  readonly statistics: { readonly read: number; readonly written: number | undefined } | undefined
}

export interface Description {
  readonly type: 'description'
  readonly parameters: number
  readonly hasColumns: boolean
  readonly isReadOnly: boolean
}

export interface Failure {
  readonly type: 'error'
  /** It is SQLite's primary code, whichever style of errors the server has. */
  readonly code: string
  readonly sentCode: string
  readonly message: string
}

/** It is undefined for a step that was skipped. */
export type Outcome = Result | Failure | undefined

export type Reply =
  | Result
  | Failure
  | Description
  | { readonly type: 'batch'; readonly outcomes: readonly Outcome[] }
  | { readonly type: 'autocommit'; readonly isAutocommit: boolean }
  | { readonly type: 'done' }

export interface Response {
  /** Null if the stream is closed. */
  readonly baton: string | null
  readonly replies: readonly Reply[]
}

/** Returns the statements that a request may run. */
export function statementsOf(request: Request): readonly Statement[] {
  if (request.type === 'execute') return [request.statement]
  if (request.type === 'batch') return request.steps.map(({ statement }) => statement)
  return request.type === 'sequence' ? request.script : []
}

// Requests

export function messageJson({ endpoint, requests }: Message, baton: string | null): Record<string, unknown> {
  const all = requests.map(requestJson)
  return endpoint === 'cursor' ? { baton, batch: all[0]?.['batch'] } : { baton, requests: all }
}

function requestJson(request: Request): Record<string, unknown> {
  const { type } = request

  switch (type) {
    case 'execute':
      return { type, stmt: statementJson(request.statement) }
    case 'describe':
      return { type, sql: request.statement.sql }
    case 'batch': {
      const steps = request.steps.map(({ statement, condition }) => ({ stmt: statementJson(statement), condition }))
      return { type, batch: { steps } }
    }
    case 'sequence':
      return { type, sql: request.script.map(({ sql }) => sql).join(';\n') }
    case 'store_sql':
      return { type, sql_id: request.id, sql: request.statement.sql }
    case 'close_sql':
      return { type, sql_id: request.id }
    case 'get_autocommit':
    case 'close':
      return { type }
  }
}

function statementJson({ sql, storedAs, args = [], names, omitsRows = false }: Statement): object {
  const values = args.map(valueJson)
  const named = names?.map((name, at) => ({ name, value: values[at] })).toReversed()

  return {
    ...(storedAs === undefined ? { sql } : { sql_id: storedAs }),
    ...(named === undefined ? { args: values } : { named_args: named }),
    want_rows: !omitsRows,
  }
}

function valueJson(value: Value): ValueJson {
  if (value === null) return { type: 'null' }
  if (typeof value === 'bigint') return { type: 'integer', value: String(value) }
  if (typeof value === 'number') return { type: 'float', value }
  if (typeof value === 'string') return { type: 'text', value }
  return { type: 'blob', base64: Buffer.from(value).toString('base64') }
}

// Responses

type ValueJson =
  | { readonly type: 'null' }
  | { readonly type: 'integer' | 'text'; readonly value: string }
  | { readonly type: 'float'; readonly value: number }
  | { readonly type: 'blob'; readonly base64: string }

interface CountsJson {
  readonly affected_row_count: number
  readonly last_insert_rowid: string | null
}

interface ResultJson extends CountsJson {
  readonly cols: readonly { readonly name: string }[]
  readonly rows: readonly ValueJson[][]
  readonly rows_read?: number
  readonly rows_written?: number
}

interface DescriptionJson {
  readonly params: readonly unknown[]
  readonly cols: readonly unknown[]
  readonly is_readonly: boolean
}

type ErrorJson = Pick<Failure, 'code' | 'message'>

type ResponseJson =
  | { readonly type: 'execute'; readonly result: ResultJson }
  | { readonly type: 'batch'; readonly result: BatchJson }
  | { readonly type: 'get_autocommit'; readonly is_autocommit: boolean }
  | { readonly type: 'describe'; readonly result: DescriptionJson }
  | { readonly type: 'sequence' | 'store_sql' | 'close_sql' | 'close' }

interface BatchJson {
  readonly step_results: readonly (ResultJson | null)[]
  readonly step_errors: readonly (ErrorJson | null)[]
}

type ReplyJson =
  | { readonly type: 'ok'; readonly response: ResponseJson }
  | { readonly type: 'error'; readonly error: ErrorJson }

type CursorEntry =
  | { readonly type: 'step_begin'; readonly step: number; readonly cols: ResultJson['cols'] }
  | { readonly type: 'row'; readonly row: ValueJson[] }
  | ({ readonly type: 'step_end' } & CountsJson)
  | { readonly type: 'step_error'; readonly step: number; readonly error: ErrorJson }
  | { readonly type: 'error'; readonly error: ErrorJson }

export function parseResponse(endpoint: Endpoint, body: string): Response {
  if (endpoint === 'pipeline') {
    const { baton, results } = JSON.parse(body) as { baton: string | null; results: ReplyJson[] }
    return { baton, replies: results.map(replyIn) }
  }

  const [head = '', ...lines] = body.trimEnd().split('\n')
  const { baton } = JSON.parse(head) as { baton: string | null }
  return { baton, replies: [batchInCursor(lines.map((line) => JSON.parse(line) as CursorEntry))] }
}

function replyIn(reply: ReplyJson): Reply {
  if (reply.type === 'error') return failureIn(reply.error)

  const { response } = reply
  if (response.type === 'execute') return resultIn(response.result)
  if (response.type === 'get_autocommit') return { type: 'autocommit', isAutocommit: response.is_autocommit }
  if (response.type === 'describe') return descriptionIn(response.result)
  if (response.type !== 'batch') return { type: 'done' }

  const { step_results: results, step_errors: errors } = response.result
  const outcomes = results.map((result, step) => {
    const error = errors[step]
    return error ? failureIn(error) : result === null ? undefined : resultIn(result)
  })
  return { type: 'batch', outcomes }
}

function batchInCursor(entries: readonly CursorEntry[]): Reply {
  const outcomes: Outcome[] = []
  let current = { step: -1, cols: [] as ResultJson['cols'], rows: [] as ValueJson[][] }

  for (const entry of entries) {
    if (entry.type === 'error') return failureIn(entry.error)

    if (entry.type === 'step_error') outcomes[entry.step] = failureIn(entry.error)
    else if (entry.type === 'step_begin') current = { ...entry, rows: [] }
    else if (entry.type === 'row') current.rows.push(entry.row)
    else outcomes[current.step] = resultIn({ ...current, ...entry })
  }
  return { type: 'batch', outcomes }
}

function resultIn(json: ResultJson): Result {
  const { cols, rows, rows_read: read, rows_written: written } = json

  return {
    type: 'result',
    columns: cols.map(({ name }) => name),
    rows: rows.map((row) => row.map(valueIn)),
    changes: json.affected_row_count,
    rowid: json.last_insert_rowid,
    statistics: read === undefined ? undefined : { read, written },
  }
}

function descriptionIn({ params, cols, is_readonly: isReadOnly }: DescriptionJson): Description {
  return { type: 'description', parameters: params.length, hasColumns: cols.length > 0, isReadOnly }
}

function valueIn(json: ValueJson): Value {
  if (json.type === 'null') return null
  if (json.type === 'blob') return new Uint8Array(Buffer.from(json.base64, 'base64'))
  return json.type === 'integer' ? BigInt(json.value) : json.value
}

/** In sqld's style, these stand for `SQLITE_ERROR`. */
const sqldCodes = new Set(['SQLITE_UNKNOWN', 'SQL_INPUT_ERROR', 'SQL_PARSE_ERROR', 'SQL_MANY_STATEMENTS'])

function failureIn({ code: sentCode, message }: ErrorJson): Failure {
  return { type: 'error', code: primaryCodeOf(sentCode), sentCode, message }
}

function primaryCodeOf(code: string): string {
  if (code.startsWith('SQLITE_CONSTRAINT')) return 'SQLITE_CONSTRAINT'
  return sqldCodes.has(code) ? 'SQLITE_ERROR' : code
}
