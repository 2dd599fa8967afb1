import { drizzle, type SqliteRemoteDatabase } from 'drizzle-orm/sqlite-proxy'
import { pipelineOf, Pipelines, statementOf } from './pipelines.ts'

// A driver for Drizzle that sends much the same requests as `@libsql/client`, for less CPU time.

interface Query {
  readonly sql: string
  readonly params: readonly unknown[]
}

/** The parts of a pipeline's response that the driver reads. */
interface Response {
  readonly baton: string | null
  readonly results: readonly { readonly response: { readonly result?: { readonly rows: readonly Value[][] } } }[]
}

interface Value {
  readonly type: string
  readonly value: string
}

/** Each request goes to the next port, also within a transaction. */
export function onMinimalDriver(ports: readonly number[], token: string): SqliteRemoteDatabase {
  const pipelines = new Pipelines(ports, token)

  const db = drizzle(
    async (sql, params, method) => {
      const response = await send(pipelines, pipelineOf(execute(sql, params)))
      return { rows: method === 'run' ? [] : rowsOf(JSON.parse(response) as Response) }
    },
    async (queries) => {
      await send(pipelines, pipelineOf({ type: 'batch', batch: { steps: transactionSteps(queries) } }))
      return queries.map(() => ({ rows: [] }))
    },
  )

  // The callback above cannot tell to which transaction a statement belongs.
  db.transaction = async (work) => onStream(pipelines).transaction(work, { behavior: 'immediate' })
  return db
}

/** A database for one transaction. As in `@libsql/client`, `BEGIN` is sent with the first statement. */
function onStream(pipelines: Pipelines): SqliteRemoteDatabase {
  let baton: string | null = null
  const unsent: object[] = []

  return drizzle(async (sql, params) => {
    unsent.push(execute(sql, params))
    if (sql.startsWith('begin')) return { rows: [] }
    if (sql === 'commit' || sql === 'rollback') unsent.push({ type: 'close' })

    const body = JSON.stringify({ baton, requests: unsent.splice(0) })
    const response = JSON.parse(await send(pipelines, body)) as Response
    baton = response.baton
    return { rows: rowsOf(response) }
  })
}

function execute(sql: string, params: readonly unknown[]): object {
  return { type: 'execute', stmt: statementOf(sql, params) }
}

async function send(pipelines: Pipelines, body: string): Promise<string> {
  const response = await pipelines.post(body)
  // Only an error has a message.
  if (response.includes('"message"')) throw new Error(`a statement has failed: ${response}`)
  return response
}

/** The rows of the pipeline's last statement. */
function rowsOf({ results }: Response): unknown[][] {
  const last = results.findLast(({ response }) => response.result !== undefined)
  const rows = last?.response.result?.rows ?? []
  return rows.map((row) => row.map(({ type, value }) => (type === 'integer' ? Number(value) : value)))
}

/** Each step runs if the one before it has succeeded, and `ROLLBACK` runs unless `COMMIT` has. */
function transactionSteps(queries: readonly Query[]): object[] {
  const afterBegin = [...queries.map(({ sql, params }) => statementOf(sql, params)), statementOf('COMMIT')]
  const isCommitted = { type: 'ok', step: afterBegin.length }

  return [
    { stmt: statementOf('BEGIN DEFERRED') },
    ...afterBegin.map((stmt, previous) => ({ stmt, condition: { type: 'ok', step: previous } })),
    { stmt: statementOf('ROLLBACK'), condition: { type: 'not', cond: isCommitted } },
  ]
}
