import { createClient, type Client } from '@libsql/client/http'
import { drizzle as onLibsql } from 'drizzle-orm/libsql/http'
import { drizzle as onCallbacks } from 'drizzle-orm/sqlite-proxy'
import {
  drizzleWorkloads,
  readTotals,
  sqliteTables,
  type Access,
  type Database,
  type Orm,
  type Workloads,
} from '../libsql/workloads.ts'
import { pipelineOf, Pipelines, statementOf } from './pipelines.ts'

interface Query {
  readonly sql: string
  readonly params: readonly unknown[]
}

/** Both of Drizzle's drivers have `batch`, but their common type lacks it. */
type BatchingDb = Orm['db'] & { batch(queries: never): Promise<unknown> }

/** Drizzle on members that serve HTTP. The totals are read through `port`. */
export function openUrl(port: number, token: string): Database {
  const inspector = ormOf(onLibsql({ client: libsqlClient([port], token) }))
  const opened = new Map<string, Workloads>()

  function open({ driver, ports = [] }: Access): Workloads {
    const db = driver === 'libsql' ? onLibsql({ client: libsqlClient(ports, token) }) : onMinimalDriver(ports, token)
    return drizzleWorkloads(ormOf(db))
  }

  return {
    leads: () => true,
    workloads(access) {
      const key = JSON.stringify([access.driver, access.ports])
      const workloads = opened.get(key) ?? open(access)
      opened.set(key, workloads)
      return workloads
    },
    // Its reads are linearizable.
    catchUp: async () => undefined,
    totals: async () => readTotals(inspector),
  }
}

function ormOf(db: BatchingDb): Orm {
  return {
    db,
    tables: sqliteTables,
    forUpdate: (select) => select,
    batch: async (build) => db.batch(build(db) as never),
  }
}

/** Sends each call to the next port, as a round-robin balancer would. */
function libsqlClient(ports: readonly number[], authToken: string): Client {
  // By default, a client has at most 20 requests in flight.
  const clients = ports.map((port) => createClient({ url: `http://127.0.0.1:${port}`, authToken, concurrency: 64 }))
  let calls = 0

  function next(): Client {
    const client = clients[calls++ % clients.length]
    if (client === undefined) throw new Error('there is no port to send to')
    return client
  }

  const inTurn: Pick<Client, 'execute' | 'batch'> = {
    execute: async (statement) => next().execute(statement),
    batch: async (statements) => next().batch(statements),
  }
  return inTurn as Client
}

/** Sends the requests that `@libsql/client` would send for writes, but reads no rows. */
function onMinimalDriver(ports: readonly number[], token: string): BatchingDb {
  const pipelines = new Pipelines(ports, token)

  async function send(request: object): Promise<void> {
    const response = await pipelines.post(pipelineOf(request))
    // Only an error has a message.
    if (response.includes('"message"')) throw new Error(`a write has failed: ${response}`)
  }

  return onCallbacks(
    async (sql, params) => {
      await send({ type: 'execute', stmt: statementOf(sql, params) })
      return { rows: [] }
    },
    async (queries) => {
      await send({ type: 'batch', batch: { steps: transactionSteps(queries) } })
      return queries.map(() => ({ rows: [] }))
    },
  )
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
