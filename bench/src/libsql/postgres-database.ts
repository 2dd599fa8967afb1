import { drizzle } from 'drizzle-orm/node-postgres'
import { integer, pgTable, serial, text, type PgSelect } from 'drizzle-orm/pg-core'
import { Pool } from 'pg'
import { drizzleWorkloads, readTotals, schemaScript, type Database, type Orm, type Tables } from './workloads.ts'

const postgresTables = {
  accounts: pgTable('accounts', { id: integer().primaryKey(), balance: integer().notNull() }),
  deposits: pgTable('deposits', {
    id: serial().primaryKey(),
    account: integer().notNull(),
    balance: integer().notNull(),
  }),
  events: pgTable('events', { id: serial().primaryKey(), body: text().notNull() }),
  invoices: pgTable('invoices', {
    id: integer().primaryKey(),
    account: integer().notNull(),
    amount: integer().notNull(),
  }),
}

/** Connects to the primary with one pool of each size, and creates the tables if they are missing. */
export async function openPostgres(url: string, poolSizes: readonly number[]): Promise<Database> {
  const admin = new Pool({ connectionString: url, max: 1 })
  const { rowCount } = await admin.query("SELECT FROM pg_tables WHERE tablename = 'accounts'")
  if (rowCount === 0) await admin.query(`${schemaScript('SERIAL')}; ANALYZE accounts, invoices`)

  const workloadsByPoolSize = new Map(
    poolSizes.map((max) => {
      // Connections stay open while the other sides are measured.
      const pool = new Pool({ connectionString: url, max, idleTimeoutMillis: 0 })
      return [max, drizzleWorkloads(ormOn(pool))]
    }),
  )

  return {
    leads: () => true,
    workloads({ poolSize = 0 }) {
      const workloads = workloadsByPoolSize.get(poolSize)
      if (workloads === undefined) throw new Error(`there is no pool of ${poolSize} connections`)
      return workloads
    },
    // The primary has applied every write that it has acknowledged.
    catchUp: async () => undefined,
    totals: async () => readTotals(ormOn(admin)),
  }
}

/** Drizzle's two dialects have the same methods for these queries, but no common type. */
function ormOn(pool: Pool): Orm {
  const db = drizzle({ client: pool }) as unknown as Orm['db']

  return {
    db,
    tables: postgresTables as unknown as Tables,
    // At the default level, READ COMMITTED, two deposits could otherwise read the same balance.
    forUpdate: <Query>(select: Query) => (select as PgSelect).for('update') as Query,
    // Drizzle has no batches for PostgreSQL.
    batch: async (build) =>
      db.transaction(async (tx) => {
        for (const query of build(tx)) await query
      }),
  }
}
