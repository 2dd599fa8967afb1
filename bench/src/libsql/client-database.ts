import { drizzle } from 'drizzle-orm/libsql'
import type * as Libsql from 'synod/libsql'
import type { Placement } from '../replicate/services.ts'
import { bareSql } from './bare-sql.ts'
import {
  drizzleWorkloads,
  eventBody,
  randomAccount,
  readTotals,
  schemaScript,
  sqliteTables,
  type Database,
  type Orm,
} from './workloads.ts'

type Client = ReturnType<typeof Libsql.createClient>

/** Starts a member with `library`, which is `synod/libsql` or that module's URL in another clone. */
export async function openClient(placement: Placement, library: string): Promise<Database> {
  const { createClient } = (await import(library)) as typeof Libsql
  const client = createClient({
    ...placement,
    async setup(setupClient) {
      const isEmpty = (await countTables(setupClient, 'accounts')) === 0
      if (isEmpty) await setupClient.executeMultiple(schemaScript('INTEGER'))
    },
  })
  const member = await client.member

  // A transaction has the only write lock, so it needs no lock on its rows.
  const orm: Orm = { db: drizzle({ client }), tables: sqliteTables, forUpdate: (select) => select }
  const workloads = {
    ...drizzleWorkloads(orm),
    'bare-read': async () => readBalance(client, randomAccount()),
    'bare-insert': async () => client.execute({ sql: bareSql.insert, args: [eventBody] }),
    'bare-deposit': async () => deposit(client, randomAccount()),
  }

  return {
    leads: () => member.leads,
    workloads: () => workloads,
    catchUp: async () => client.execute('SELECT id FROM accounts WHERE id = 1'),
    totals: async () => readTotals(orm),
    timeMigration: async (tables) => timeMigration(client, tables),
  }
}

async function readBalance(client: Pick<Client, 'execute'>, account: number): Promise<number> {
  const { rows } = await client.execute({ sql: bareSql.read, args: [account] })
  const balance = rows[0]?.[0]
  if (typeof balance !== 'number') throw new Error(`account ${account} is missing`)
  return balance
}

async function deposit(client: Client, account: number): Promise<void> {
  const transaction = await client.transaction('write')
  const balance = (await readBalance(transaction, account)) + 1

  await transaction.execute({ sql: bareSql.setBalance, args: [balance, account] })
  await transaction.execute({ sql: bareSql.addDeposit, args: [account, balance] })
  await transaction.commit()
}

async function timeMigration(client: Client, tables: number): Promise<number> {
  const names = Array.from({ length: tables }, (_, index) => `migrated_${index}`)
  const columns = 'id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE, amount INTEGER, created_at TEXT'
  const statements = names.map((name) => `CREATE TABLE ${name} (${columns})`)

  // Drizzle's migrator makes this call.
  const began = performance.now()
  await client.migrate(statements)
  const took = performance.now() - began

  const created = await countTables(client, 'migrated_*')
  if (created !== tables) throw new Error(`a migration of ${tables} tables has created ${created}`)

  await client.migrate(names.map((name) => `DROP TABLE ${name}`))
  return took
}

async function countTables(client: Pick<Client, 'execute'>, pattern: string): Promise<number> {
  const sql = "SELECT name FROM sqlite_master WHERE type = 'table' AND name GLOB ?"
  const { rows } = await client.execute({ sql, args: [pattern] })
  return rows.length
}
