/**
 * Runs the SQL that Drizzle or Kysely has built, on the database that a command or a query has received. Both libraries
 * expect the driver better-sqlite3, so rows are converted to the form that it returns.
 *
 * @module
 */
import { isInstance } from '../../../core/index.ts'
import type { Database, Query, ReadonlyDatabase, SqlRow, SqlValue, Statement } from '../../database.ts'

/** The result of a statement that returns no rows. */
export type RunResult = ReturnType<Statement<never>['run']>

/** A statement whose parameters may have any type, as query builders require. They are checked when it runs. */
export interface BuiltStatement {
  get(...parameters: readonly unknown[]): unknown
  all(...parameters: readonly unknown[]): unknown[]
  run(...parameters: readonly unknown[]): RunResult
}

/** Returns `db` as a writable database, or throws if it is read-only. Only a command's database has `transaction`. */
export function writable(db: Pick<ReadonlyDatabase, 'prepare'> | Database): Database {
  if ('transaction' in db) return db
  throw new Error('a read cannot write: propose a command instead')
}

/**
 * Wraps one SQL statement. With `returnArrays`, each row is an array instead of an object.
 *
 * A query builder has no way to ask for `bigint`s. So all integers are read as `bigint`, and `convertRow` turns them
 * into numbers wherever that loses no digits.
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

/** Converts a row's integers and blobs in place, and returns the row. */
function convertRow(row: SqlRow): unknown {
  for (const [column, value] of Object.entries(row)) {
    if (typeof value === 'bigint' && Number.isSafeInteger(Number(value))) row[column] = Number(value)
    // Custom column types are written for better-sqlite3, and expect a blob to be a `Buffer`. They may call `toString`,
    // which for a plain `Uint8Array` lists its numbers instead of decoding it.
    if (isInstance(value, Uint8Array)) row[column] = Buffer.from(value.buffer, value.byteOffset, value.length)
  }
  return row
}
