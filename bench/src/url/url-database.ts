import { createClient, type Client } from '@libsql/client/http'
import { drizzle as onLibsql } from 'drizzle-orm/libsql/http'
import {
  drizzleWorkloads,
  readTotals,
  sqliteTables,
  type Access,
  type Database,
  type Orm,
  type Workloads,
} from '../libsql/workloads.ts'
import { onMinimalDriver } from './minimal-driver.ts'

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

/** Sends each call to the next port, as a round-robin balancer would. A transaction stays at its port. */
function libsqlClient(ports: readonly number[], authToken: string): Client {
  // By default, a client has at most 20 requests in flight.
  const clients = ports.map((port) => createClient({ url: `http://127.0.0.1:${port}`, authToken, concurrency: 64 }))
  let calls = 0

  function next(): Client {
    const client = clients[calls++ % clients.length]
    if (client === undefined) throw new Error('there is no port to send to')
    return client
  }

  const inTurn: Pick<Client, 'execute' | 'batch' | 'transaction'> = {
    execute: async (statement) => next().execute(statement),
    batch: async (statements) => next().batch(statements),
    transaction: async () => next().transaction('write'),
  }
  return inTurn as Client
}
