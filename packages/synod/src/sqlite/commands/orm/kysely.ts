// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/kysely` loads
import { Kysely, SqliteAdapter, SqliteIntrospector, SqliteQueryCompiler } from 'kysely'
import type { Compilable, CompiledQuery, DatabaseConnection, DatabaseMetadataOptions, Driver } from 'kysely'
import type { DeleteResult, InsertResult, QueryResult, Simplify, TableMetadata, UpdateResult } from 'kysely'
import type { DeleteQueryNode, InsertQueryNode, QueryExecutor, UnknownRow, UpdateQueryNode } from 'kysely'
import type { ReadonlyDatabase } from '../../database.ts'
import { ormChecksOf, runningCommand } from '../orm-checks.ts'
import { checkPlugins, notePlugins } from './kysely-plugins.ts'
import { statementOf } from './statements.ts'

/**
 * Creates a Kysely query builder. In a command or a query, build a statement with it, and run that with `execute`.
 *
 * If you pass a member, the builder's own asynchronous methods, such as `executeTakeFirst()`, and its `introspection`
 * also work. They run each statement as one linearizable read on that member.
 */
export function kysely<Tables>(member?: {
  read(query: (db: Pick<ReadonlyDatabase, 'prepare'>) => unknown[]): Promise<unknown[]>
}): Kysely<Tables> {
  const connection: DatabaseConnection = {
    async executeQuery<Row>(query: CompiledQuery): Promise<QueryResult<Row>> {
      if (member === undefined)
        throw new Error('use `execute(db, query)` in commands and queries, or `kysely(member)` to read outside them')
      // Kysely applies its plugins to these rows.
      return { rows: (await member.read((db) => runQuery(db, query))) as Row[] }
    },
    streamQuery() {
      throw new Error('a read cannot be streamed: read one page at a time, with `limit`')
    },
  }

  // There is no real connection to open or close, so most of the driver's methods have nothing to do.
  const driver: Driver = {
    init: doNothing,
    acquireConnection: async () => connection,
    beginTransaction: refuseTransaction,
    commitTransaction: refuseTransaction,
    rollbackTransaction: refuseTransaction,
    releaseConnection: doNothing,
    destroy: doNothing,
  }

  const builder = new Kysely<Tables>({
    dialect: {
      createAdapter: () => new Adapter(),
      createDriver: () => driver,
      createIntrospector: (db) => new Introspector(db),
      createQueryCompiler: () => new SqliteQueryCompiler(),
    },
  })
  addChecks(builder.getExecutor())
  return builder
}

/** The methods of an executor that return another executor. */
const derivingMethods = [
  'withPlugin',
  'withPlugins',
  'withPluginAtFront',
  'withoutPlugins',
  'withConnectionProvider',
] as const

/** Adds Synod's checks to an executor, and to all that are derived from it. */
function addChecks(executor: QueryExecutor): QueryExecutor {
  notePlugins(executor)
  refuseAsyncWrites(executor)

  for (const name of derivingMethods) {
    const derive: (argument: never) => QueryExecutor = executor[name].bind(executor)
    executor[name] = (argument?: unknown) => addChecks(derive(argument as never))
  }
  return executor
}

/**
 * Asynchronous code that is moved into a command may lose only its `await`, and keep Kysely's own `execute()`. An error
 * would end up in a promise that nobody looks at, so such a write rejects the command when that returns.
 */
function refuseAsyncWrites(executor: QueryExecutor): void {
  const executeQuery = executor.executeQuery.bind(executor)
  executor.executeQuery = async (...parameters) => {
    const [compiled] = parameters
    const { checks } = runningCommand
    if (checks?.isEnabled() !== true || !isWrite(compiled.query)) return executeQuery(...parameters)

    checks.unusedWrites?.set(
      compiled,
      "the command has called Kysely's own execute(), which is asynchronous: pass the statement to `execute` of synod/kysely",
    )
    // A rejection of this promise would be unhandled, and end the process.
    return new Promise(() => undefined)
  }
}

/**
 * Runs a statement synchronously in a command or a query, and returns what Kysely's own `execute()` would resolve to.
 * Kysely's plugins transform results asynchronously, so this throws if one would change the rows.
 */
export function execute<Row>(
  db: Pick<ReadonlyDatabase, 'prepare'>,
  statement: Compilable<Row> | CompiledQuery<Row>,
): Simplify<Row>[]
export function execute(db: Pick<ReadonlyDatabase, 'prepare'>, statement: Compilable | CompiledQuery): unknown[] {
  const compiled = 'compile' in statement ? statement.compile() : statement
  const rows = runQuery(db, compiled)

  const isChecked = ormChecksOf.get(db)?.isEnabled() === true
  if (isChecked && returnsRows(compiled.query)) checkPlugins(compiled, rows as UnknownRow[])
  return rows
}

function isWrite(query: CompiledQuery['query']): query is InsertQueryNode | UpdateQueryNode | DeleteQueryNode {
  return query.kind === 'InsertQueryNode' || query.kind === 'UpdateQueryNode' || query.kind === 'DeleteQueryNode'
}

function returnsRows(query: CompiledQuery['query']): boolean {
  return !isWrite(query) || query.returning !== undefined
}

function runQuery(db: Pick<ReadonlyDatabase, 'prepare'>, { sql, parameters, query }: CompiledQuery): unknown[] {
  if (returnsRows(query)) return statementOf(db, sql).all(...parameters)

  // For a write without RETURNING, Kysely returns one object with counts, whose form depends on the kind of statement.
  const { changes, lastInsertRowid } = statementOf(db, sql).run(...parameters)
  const count = BigInt(changes)
  if (query.kind === 'InsertQueryNode')
    return [{ insertId: BigInt(lastInsertRowid), numInsertedOrUpdatedRows: count } satisfies InsertResult]
  if (query.kind === 'UpdateQueryNode') return [{ numUpdatedRows: count } satisfies UpdateResult]
  return [{ numDeletedRows: count } satisfies DeleteResult]
}

class Adapter extends SqliteAdapter {
  /** Lets reads run concurrently. Kysely would otherwise make each read wait until the previous one has returned. */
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

async function doNothing(): Promise<void> {}

function refuseTransaction(): never {
  throw new Error('a transaction cannot span several reads: run the statements in one command or query')
}
