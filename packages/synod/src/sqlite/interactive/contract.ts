/**
 * What a database whose schema changes at run time offers to `synod/libsql`.
 *
 * @module
 */
import type { ReadonlyDatabase, SqlValue } from '../database.ts'

/** A statement's parameters, by position, or by name without the prefix. Nobody may modify them afterward. */
export type SqlArguments = readonly SqlValue[] | Readonly<Record<string, SqlValue>>

/** The outcome of a statement that has succeeded. Integers are of the type `bigint`. */
export interface SqlResult {
  readonly type: 'result'
  readonly columns: readonly string[]
  /** The declared type of each column, or an empty string. */
  readonly columnTypes: readonly string[]
  readonly rows: readonly (readonly SqlValue[])[]
  /** It is 0 for a statement that has columns. */
  readonly changes: number
  /** Undefined for a statement that has columns. */
  readonly lastInsertRowid: bigint | undefined
}

/** The outcome of a statement that SQLite or Synod has refused. */
export interface SqlFailure {
  readonly type: 'failure'
  readonly message: string
  /** SQLite's extended result code. */
  readonly code: number
  /** Whether the whole transaction must now be rolled back, as after `INSERT OR ROLLBACK`. */
  readonly endsTransaction: boolean
}

export type SqlOutcome = SqlResult | SqlFailure

/** The state as reads see it. */
export interface SqlState extends ReadonlyDatabase {
  /** Runs one query, or one pragma that only reports something. */
  query(sql: string, values: SqlArguments): SqlOutcome
}

/** One transaction. */
export interface SqlChange {
  /**
   * Runs any one statement except `BEGIN`, `COMMIT` and a `ROLLBACK` without `TO`. Throws if the transaction has become
   * too large.
   */
  execute(sql: string, values: SqlArguments): SqlOutcome
  /** Makes the transaction behave as if `PRAGMA foreign_keys = OFF` had preceded it. Call it before any statement. */
  suspendForeignKeys(): void
  /** Ends the open savepoints, and checks the deferred constraints. Throws a `SqlError` if one is violated. */
  finish(): void
}

/** A `SqlFailure` that is thrown, so that its transaction is rolled back. */
export class SqlError extends Error {
  readonly failure: SqlFailure

  constructor(failure: SqlFailure) {
    super(failure.message)
    this.failure = failure
  }
}
