// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/drizzle` loads
import { createTableRelationsHelpers, DefaultLogger, extractTablesRelationalConfig } from 'drizzle-orm'
import type { DrizzleConfig, ExtractTablesWithRelations, RelationalSchemaConfig } from 'drizzle-orm'
import type { Logger, TablesRelationalConfig } from 'drizzle-orm'
import { BetterSQLiteSession } from 'drizzle-orm/better-sqlite3/session'
import { BaseSQLiteDatabase, SQLiteSyncDialect, SQLiteTransaction } from 'drizzle-orm/sqlite-core'
import type { Database, ReadonlyDatabase } from '../database.ts'
import { pendingColumnsOf } from '../pending-columns.ts'
import { RolloutDialect } from './drizzle-rollout.ts'
import { statementOf, writable, type RunResult } from './statements.ts'

/** Drizzle's synchronous database, for use in a command. */
export type DrizzleDatabase<Schema extends Record<string, unknown> = Record<string, never>> = BaseSQLiteDatabase<
  'sync',
  { changes: number; lastInsertRowid: number | bigint },
  Schema,
  ExtractTablesWithRelations<Schema>
>

/** Drizzle's synchronous database without the methods that write, for use in a query. */
export type ReadonlyDrizzleDatabase<Schema extends Record<string, unknown> = Record<string, never>> = Omit<
  DrizzleDatabase<Schema>,
  'insert' | 'update' | 'delete' | 'run' | 'transaction'
>

type AnySchema = Record<string, unknown>
type Relations = RelationalSchemaConfig<TablesRelationalConfig>

/**
 * Wraps the database of a command. It is cheap, so call it in each one. End each statement with `run()`, `all()` or
 * `get()`, and each relational query with `sync()`.
 */
export function drizzle<Schema extends Record<string, unknown> = Record<string, never>>(
  db: Pick<Database, 'prepare'>,
  config?: Omit<DrizzleConfig<Schema>, 'cache'>,
): DrizzleDatabase<Schema>
/** Wraps the database of a query or a read. */
export function drizzle<Schema extends Record<string, unknown> = Record<string, never>>(
  db: Pick<ReadonlyDatabase, 'prepare'>,
  config?: Omit<DrizzleConfig<Schema>, 'cache'>,
): ReadonlyDrizzleDatabase<Schema>
export function drizzle(
  db: Pick<ReadonlyDatabase, 'prepare'>,
  { schema, casing, logger = false }: DrizzleConfig<AnySchema> = {},
): unknown {
  // During a rolling deployment, the database may still lack columns of the schema.
  const pending = pendingColumnsOf.get(db)
  const dialect =
    pending?.() === undefined ? new SQLiteSyncDialect(casing && { casing }) : new RolloutDialect(pending, casing)
  const relations = schema && relationsOf(schema)

  // Drizzle's session for better-sqlite3 does not load that package, and needs only these few of its methods.
  const returnArrays = true
  const client = {
    prepare: (sql: string) => ({ ...statementOf(db, sql), raw: () => statementOf(db, sql, returnArrays) }),
  }
  const options = loggingOptions(logger)
  const session = new BetterSQLiteSession<AnySchema, TablesRelationalConfig>(client, dialect, relations, options)

  session.transaction = (work) => new Transaction(writable(db), 'sync', dialect, session, relations).transaction(work)
  // Drizzle's own `run` would wrap SQLite's error in another, and the caller would lose the violated constraint's code.
  session.run = (sql): unknown => session.prepareOneTimeQuery(dialect.sqlToQuery(sql), undefined, 'run', false).run()

  if (dialect instanceof RolloutDialect) {
    const prepare = session.prepareQuery.bind(session)
    session.prepareQuery = (query, fields, ...rest) => {
      const statement = dialect.untilSwitch(prepare<never>(query, fields && dialect.asExpressions(fields), ...rest))
      // Only a command's database has `transaction`. Its rows must look the same on members with the old code, so the
      // columns that the database still lacks are hidden in them.
      return 'transaction' in db ? dialect.hidingPending(statement, fields) : statement
    }
  }

  return new BaseSQLiteDatabase('sync', dialect, session, relations)
}

function loggingOptions(logger: boolean | Logger): { logger?: Logger } {
  if (logger === false) return {}
  return { logger: logger === true ? new DefaultLogger() : logger }
}

type Base = typeof SQLiteTransaction<'sync', RunResult, AnySchema, TablesRelationalConfig>

/** Runs Drizzle's transactions through `Database.transaction`, since a command may not use BEGIN or SAVEPOINT. */
class Transaction extends SQLiteTransaction<'sync', RunResult, AnySchema, TablesRelationalConfig> {
  private readonly db: Database

  constructor(db: Database, ...base: ConstructorParameters<Base>) {
    super(...base)
    this.db = db
  }

  override transaction<Result>(work: (transaction: Transaction) => Result): Result {
    return this.db.transaction(() => work(this))
  }
}

const knownRelations = new WeakMap<AnySchema, Relations>()

function relationsOf(fullSchema: AnySchema): Relations {
  let relations = knownRelations.get(fullSchema)
  if (relations === undefined) {
    const { tables, tableNamesMap } = extractTablesRelationalConfig(fullSchema, createTableRelationsHelpers)
    relations = { fullSchema, schema: tables, tableNamesMap }
    knownRelations.set(fullSchema, relations)
  }
  return relations
}
