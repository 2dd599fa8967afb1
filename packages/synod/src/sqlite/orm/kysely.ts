// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/kysely` loads
import { Kysely, SqliteAdapter, SqliteIntrospector, SqliteQueryCompiler } from 'kysely'
import type { Compilable, CompiledQuery, DatabaseConnection, DatabaseMetadataOptions, Driver } from 'kysely'
import type { DeleteResult, InsertResult, QueryResult, Simplify, TableMetadata, UpdateResult } from 'kysely'
import type { ReadonlyDatabase } from '../database.ts'
import { statementOf } from './statements.ts'

/**
 * Creates a query builder for `execute`. Given a member, its own asynchronous methods and `introspection` also work, each
 * statement as one linearizable read.
 */
export function kysely<Tables>(member?: {
  read(query: (db: Pick<ReadonlyDatabase, 'prepare'>) => unknown[]): Promise<unknown[]>
}): Kysely<Tables> {
  const connection: DatabaseConnection = {
    async executeQuery<Row>(query: CompiledQuery): Promise<QueryResult<Row>> {
      if (member === undefined)
        throw new Error('use `execute(db, query)` in commands and queries, or `kysely(member)` to read outside them')
      return { rows: (await member.read((db) => execute(db, query))) as Row[] }
    },
    streamQuery() {
      throw new Error('a read cannot be streamed: read one page at a time, with `limit`')
    },
  }

  const driver: Driver = {
    init: nothing,
    acquireConnection: async () => connection,
    beginTransaction: noTransaction,
    commitTransaction: noTransaction,
    rollbackTransaction: noTransaction,
    releaseConnection: nothing,
    destroy: nothing,
  }

  return new Kysely({
    dialect: {
      createAdapter: () => new Adapter(),
      createDriver: () => driver,
      createIntrospector: (db) => new Introspector(db),
      createQueryCompiler: () => new SqliteQueryCompiler(),
    },
  })
}

/**
 * Runs a statement synchronously in a command or a query, and returns what Kysely's `execute()` resolves to. Plugins do not
 * transform the result, because they do so asynchronously.
 */
export function execute<Row>(
  db: Pick<ReadonlyDatabase, 'prepare'>,
  statement: Compilable<Row> | CompiledQuery<Row>,
): Simplify<Row>[]
export function execute(db: Pick<ReadonlyDatabase, 'prepare'>, statement: Compilable | CompiledQuery): unknown[] {
  const { sql, parameters, query } = 'compile' in statement ? statement.compile() : statement
  const isWrite =
    query.kind === 'InsertQueryNode' || query.kind === 'UpdateQueryNode' || query.kind === 'DeleteQueryNode'
  if (!isWrite || query.returning !== undefined) return statementOf(db, sql).all(...parameters)

  const { changes, lastInsertRowid } = statementOf(db, sql).run(...parameters)
  const count = BigInt(changes)
  if (query.kind === 'InsertQueryNode')
    return [{ insertId: BigInt(lastInsertRowid), numInsertedOrUpdatedRows: count } satisfies InsertResult]
  if (query.kind === 'UpdateQueryNode') return [{ numUpdatedRows: count } satisfies UpdateResult]
  return [{ numDeletedRows: count } satisfies DeleteResult]
}

class Adapter extends SqliteAdapter {
  /** Otherwise each read would wait for the previous one's round trip. */
  override get supportsMultipleConnections(): boolean {
    return true
  }
}

/** Hides Synod's own tables. */
class Introspector extends SqliteIntrospector {
  override async getTables(options?: DatabaseMetadataOptions): Promise<TableMetadata[]> {
    return (await super.getTables(options)).filter(({ name }) => !name.startsWith('synod_'))
  }
}

async function nothing(): Promise<void> {}

function noTransaction(): never {
  throw new Error('a transaction cannot span several reads: run the statements in one command or query')
}
