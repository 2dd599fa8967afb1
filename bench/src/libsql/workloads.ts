import { count, desc, eq, sql, sum } from 'drizzle-orm'
import { integer, sqliteTable, text, type BaseSQLiteDatabase } from 'drizzle-orm/sqlite-core'
import { rowOf } from '../replicate/sqlite-table.ts'

export const accountCount = 1000
export const invoicesPerAccount = 20
const invoicesPerPage = 10

/** The text of each inserted event. */
export const eventBody = rowOf(256)

export const sqliteTables = {
  accounts: sqliteTable('accounts', { id: integer().primaryKey(), balance: integer().notNull() }),
  deposits: sqliteTable('deposits', {
    id: integer().primaryKey(),
    account: integer().notNull(),
    balance: integer().notNull(),
  }),
  events: sqliteTable('events', { id: integer().primaryKey(), body: text().notNull() }),
  invoices: sqliteTable('invoices', {
    id: integer().primaryKey(),
    account: integer().notNull(),
    amount: integer().notNull(),
  }),
}

export type Tables = typeof sqliteTables

/**
 * Creates the tables, the empty accounts and their invoices. `generatedKey` is the dialect's type for a key that counts
 * up.
 */
export function schemaScript(generatedKey: string): string {
  const accounts = Array.from({ length: accountCount }, (_, index) => `(${index + 1}, 0)`)
  return `
    CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER NOT NULL);
    CREATE TABLE deposits (id ${generatedKey} PRIMARY KEY, account INTEGER NOT NULL, balance INTEGER NOT NULL);
    CREATE TABLE events (id ${generatedKey} PRIMARY KEY, body TEXT NOT NULL);
    CREATE TABLE invoices (id INTEGER PRIMARY KEY, account INTEGER NOT NULL, amount INTEGER NOT NULL);
    CREATE INDEX invoices_by_account ON invoices (account);
    INSERT INTO accounts VALUES ${accounts.join(', ')};
    WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < ${accountCount * invoicesPerAccount})
      INSERT INTO invoices SELECT id, 1 + id % ${accountCount}, id FROM ids`
}

/**
 * - `read` selects one of the accounts by its key.
 * - `range-read` selects the invoices of an account, through an index that is not unique.
 * - `key-join` selects an invoice by its key, together with its account.
 * - `range-join` selects the ten largest invoices of an account, together with that account.
 * - `insert` adds an event.
 * - `range-update` increments the amount of each invoice of an account.
 * - `hot-deposit` is a transaction that reads the first account, increments its balance, and inserts a deposit.
 * - `deposit` does the same with a random account.
 * - `batch` increments a random account's balance and inserts a deposit, atomically, without reading.
 * - `bare-read`, `bare-insert` and `bare-deposit` use SQL texts instead of Drizzle.
 */
export type WorkloadName =
  | 'read'
  | 'range-read'
  | 'key-join'
  | 'range-join'
  | 'insert'
  | 'range-update'
  | 'hot-deposit'
  | 'deposit'
  | 'batch'
  | 'bare-read'
  | 'bare-insert'
  | 'bare-deposit'

export type Workloads = Partial<Record<WorkloadName, () => Promise<unknown>>>

/** What the database contains. Each deposit adds 1 to `balance`, unless an update was lost. */
export interface Totals {
  readonly events: number
  readonly deposits: number
  readonly balance: number
  /** The total by which the invoices' amounts have grown. Each begins as the invoice's ID. */
  readonly raised: number
}

/** How callers reach a database in other processes. */
export interface Access {
  /** The number of connections to PostgreSQL that each process may open. */
  readonly poolSize?: number
  /** The HTTP ports of the members that get the requests, in turn. */
  readonly ports?: readonly number[]
  /** What sends Drizzle's queries to those ports: `@libsql/client`, or the benchmark's own minimal driver. */
  readonly driver?: 'libsql' | 'minimal'
}

/** A database as one process sees it. */
export interface Database {
  /** Whether this process is the leader. For PostgreSQL, it is true, so the first process counts as the leader. */
  leads(): boolean
  workloads(access: Access): Workloads
  /** Waits until this member has applied every acknowledged write. */
  catchUp(): Promise<unknown>
  totals(): Promise<Totals>
  /** Returns the milliseconds of a migration that creates this many tables, and drops them again. */
  timeMigration?(tables: number): Promise<number>
}

/** A Drizzle database with its tables. */
export interface Orm {
  readonly db: BaseSQLiteDatabase<'async', unknown>
  readonly tables: Tables
  /** Makes a `SELECT` in a transaction lock its rows, if the database needs that to prevent lost updates. */
  readonly forUpdate: <Query>(select: Query) => Query
  /** Runs the queries that `build` returns, atomically. Only the workload `batch` needs it. */
  readonly batch?: (build: (db: Orm['db']) => readonly PromiseLike<unknown>[]) => Promise<unknown>
}

/** The application's code, which is the same for Synod and for PostgreSQL. */
export function drizzleWorkloads(orm: Orm): Workloads {
  return { ...readWorkloads(orm), ...writeWorkloads(orm) }
}

function readWorkloads({ db, tables }: Orm): Workloads {
  const { accounts, invoices } = tables

  async function read(id: number): Promise<void> {
    const [account] = await db.select().from(accounts).where(eq(accounts.id, id))
    if (account?.id !== id) throw new Error(`reading account ${id} returned ${JSON.stringify(account)}`)
  }

  async function readInvoices(id: number): Promise<void> {
    const found = await db.select().from(invoices).where(eq(invoices.account, id))
    if (found.length !== invoicesPerAccount) throw new Error(`account ${id} has ${found.length} invoices`)
  }

  function selectJoined() {
    return db.select().from(invoices).innerJoin(accounts, eq(accounts.id, invoices.account))
  }

  async function joinInvoice(id: number): Promise<void> {
    const [found] = await selectJoined().where(eq(invoices.id, id))
    if (found?.invoices.id !== id) throw new Error(`reading invoice ${id} returned ${JSON.stringify(found)}`)
  }

  async function joinLargestInvoices(id: number): Promise<void> {
    const found = await selectJoined().where(eq(accounts.id, id)).orderBy(desc(invoices.amount)).limit(invoicesPerPage)
    if (found.length !== invoicesPerPage) throw new Error(`a page of account ${id} has ${found.length} invoices`)
  }

  return {
    read: async () => read(randomAccount()),
    'range-read': async () => readInvoices(randomAccount()),
    'key-join': async () => joinInvoice(randomInvoice()),
    'range-join': async () => joinLargestInvoices(randomAccount()),
  }
}

function writeWorkloads({ db, tables, forUpdate, batch }: Orm): Workloads {
  const { accounts, deposits, events, invoices } = tables

  async function raiseInvoices(id: number): Promise<unknown> {
    const incremented = sql`${invoices.amount} + 1`
    return db.update(invoices).set({ amount: incremented }).where(eq(invoices.account, id))
  }

  async function deposit(id: number): Promise<unknown> {
    return db.transaction(async (tx) => {
      const [account] = await forUpdate(tx.select().from(accounts).where(eq(accounts.id, id)))
      if (account === undefined) throw new Error(`account ${id} is missing`)

      const balance = account.balance + 1
      await tx.update(accounts).set({ balance }).where(eq(accounts.id, id))
      return tx.insert(deposits).values({ account: id, balance }).returning()
    })
  }

  function blindDeposit(builder: Orm['db']): PromiseLike<unknown>[] {
    const id = randomAccount()
    const incremented = sql`${accounts.balance} + 1`

    return [
      builder.update(accounts).set({ balance: incremented }).where(eq(accounts.id, id)),
      builder.insert(deposits).values({ account: id, balance: 0 }),
    ]
  }

  return {
    ...(batch === undefined ? {} : { batch: async () => batch(blindDeposit) }),
    insert: async () => db.insert(events).values({ body: eventBody }),
    'range-update': async () => raiseInvoices(randomAccount()),
    'hot-deposit': async () => deposit(1),
    deposit: async () => deposit(randomAccount()),
  }
}

export async function readTotals({ db, tables: { accounts, deposits, events, invoices } }: Orm): Promise<Totals> {
  const [eventRows] = await db.select({ total: count() }).from(events)
  const [depositRows] = await db.select({ total: count() }).from(deposits)
  const [balances] = await db.select({ total: sum(accounts.balance) }).from(accounts)
  const [raises] = await db.select({ total: sum(sql`${invoices.amount} - ${invoices.id}`) }).from(invoices)

  return {
    events: Number(eventRows?.total),
    deposits: Number(depositRows?.total),
    balance: Number(balances?.total),
    raised: Number(raises?.total),
  }
}

function randomInvoice(): number {
  return 1 + Math.floor(Math.random() * accountCount * invoicesPerAccount)
}

export function randomAccount(): number {
  return 1 + Math.floor(Math.random() * accountCount)
}
