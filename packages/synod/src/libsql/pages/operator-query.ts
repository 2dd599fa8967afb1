import { rowBytesMax, type QueryRequest, type QueryResult } from '../../replicate/admin/sql-access.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import { onlyQueryIn } from '../../sqlite/operator/query.ts'
import type { SqlResult } from '../sql/contract.ts'
import { SqlSession } from '../sql/session.ts'
import type { PageDatabase } from './page-database.ts'
import { Reader } from './sql/reader.ts'
import { statementOf } from './sql/statement.ts'
import type { Threads } from './threads/threads.ts'
import { checkOpen, type View, type Views } from './views.ts'

interface OperatorQueryParts {
  readonly database: PageDatabase
  readonly views: Views
  readonly threads: Threads
}

/** Runs the query of `synod replicate sql` on the applied state. It gets its own thread, because all others may be busy. */
export async function runOperatorQuery(
  { database, views, threads }: OperatorQueryParts,
  { sql, limit, timeLimit }: QueryRequest,
  signal: AbortSignal,
): Promise<QueryResult> {
  const statement = statementOf(onlyQueryIn(sql))
  signal.throwIfAborted()

  const session = new SqlSession()
  const view: View = { ...database.visibleState(), session, isTransaction: false, openedAt: performance.now() }
  views.add(view)

  const abort = (): void => views.end(view, 'its caller has gone')
  const timer = setTimeout(() => views.end(view, 'it is overdue'), timeLimit)
  signal.addEventListener('abort', abort)
  const thread = await threads.start()

  try {
    if (thread === undefined) throw new Error('this member cannot start a thread: use `synod replicate export`')
    checkOpen(view)

    const cutOff = { rows: limit, length: rowBytesMax }
    const options = { mayPrepareSlowly: true, cutOff, checkWanted: () => checkOpen(view) }
    const query = async (): Promise<SqlResult> => new Reader(thread).at(view).query(statement, [], options)
    return resultWithin(limit, await views.whileReading(view, thread, query))
  } catch (cause) {
    signal.throwIfAborted()
    if (view.failure !== undefined) throw view.failure
    if (view.endReason === undefined) throw cause

    const problem =
      view.endReason === 'it is overdue'
        ? `the query was stopped after ${timeLimit} ms: simplify it, or raise --timeout`
        : `the query was stopped, because ${view.endReason}: try again`
    throw new Error(problem, { cause })
  } finally {
    clearTimeout(timer)
    signal.removeEventListener('abort', abort)
    thread?.stop()
    views.end(view, 'it was closed')
  }
}

function resultWithin(limit: number, result: SqlResult): QueryResult {
  const columns = [...result.columns]
  const rows: QueryResult['rows'][number][] = []
  let bytes = 0

  for (const values of result.rows) {
    if (rows.length >= limit) return { columns, rows, cutBy: 'limit' }

    const row = values.map(cellOf)
    bytes += Buffer.byteLength(JSON.stringify(row)) + 1
    if (bytes > rowBytesMax) return { columns, rows, cutBy: 'size' }
    rows.push(row)
  }
  return { columns, rows, cutBy: null }
}

/** JSON has no large integers and no blobs, and cannot tell a float from an integer. */
function cellOf(value: SqlValue): QueryResult['rows'][number][number] {
  if (typeof value === 'bigint')
    return Number.isSafeInteger(Number(value)) ? Number(value) : { $integer: String(value) }
  if (typeof value === 'number') return { $real: String(value) }
  return ArrayBuffer.isView(value) ? { $base64: Buffer.from(value).toString('base64') } : value
}
