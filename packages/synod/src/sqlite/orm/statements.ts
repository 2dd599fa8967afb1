/**
 * Runs the SQL that Drizzle or Kysely has built on the database of a command or a query, and returns rows as
 * better-sqlite3 would.
 *
 * @module
 */
import { isInstance } from '../../core/index.ts'
import type { Database, Query, ReadonlyDatabase, SqlRow, SqlValue, Statement } from '../database.ts'

/** The result of a statement that returns no rows. */
export type RunResult = ReturnType<Statement<never>['run']>

/** A statement for a query builder, whose parameters are checked only when it runs. */
export interface BuiltStatement {
  get(...parameters: readonly unknown[]): unknown
  all(...parameters: readonly unknown[]): unknown[]
  run(...parameters: readonly unknown[]): RunResult
}

/** Returns the database if it is that of a command, and throws if it is that of a read. */
export function writable(db: Pick<ReadonlyDatabase, 'prepare'> | Database): Database {
  if ('transaction' in db) return db
  throw new Error('a read cannot write: propose a command instead')
}

/**
 * Wraps one SQL statement. With `returnArrays`, each row is an array instead of an object. A query builder cannot ask
 * for `bigint`s, so an integer is returned as one only if a number would lose digits.
 */
export function statementOf(db: Pick<ReadonlyDatabase, 'prepare'>, sql: string, returnArrays = false): BuiltStatement {
  const query = (): Query<SqlRow> => db.prepare(sql, { readBigInts: true, returnArrays })
  return {
    get(...parameters) {
      const row = query().get(...(parameters as SqlValue[]))
      return row && convertRow(row)
    },
    all(...parameters) {
      const rows = query().all(...(parameters as SqlValue[]))
      return rows.map(convertRow)
    },
    run(...parameters) {
      const statement = writable(db).prepare(sql)
      return statement.run(...(parameters as SqlValue[]))
    },
  }
}

function convertRow(row: SqlRow): unknown {
  for (const [column, value] of Object.entries(row)) {
    if (typeof value === 'bigint' && Number.isSafeInteger(Number(value))) row[column] = Number(value)
    // Custom column types are written for better-sqlite3, and expect a blob to be a `Buffer`. They may call `toString`,
    // which for a plain `Uint8Array` lists its numbers instead of decoding it.
    if (isInstance(value, Uint8Array)) row[column] = Buffer.from(value.buffer, value.byteOffset, value.length)
  }
  return row
}
