/**
 * The public interface of the database that a user's commands and queries get.
 *
 * @module
 */

/** A value that SQLite can store. */
export type SqlValue = null | number | bigint | string | Uint8Array

/** A row of a result, by column name. */
export type SqlRow = Record<string, SqlValue>

/** The values for a statement's `?` parameters, optionally after an object with its named parameters. */
export type SqlParameters = SqlValue[] | [named: Readonly<Record<string, SqlValue>>, ...SqlValue[]]

/** Options for `prepare`. */
export interface PrepareOptions {
  /** Returns integers as `bigint`. Without it, reading an integer beyond 2^53 throws. */
  readonly readBigInts?: boolean
  /**
   * Returns each row as an array. An object keeps only the last of several columns with the same name, as in a join.
   */
  readonly returnArrays?: boolean
}

/** A prepared query. `Row` is not checked against the SQL. */
export interface Query<Row> {
  /** Returns the first row, or undefined if there is none. */
  get(...parameters: SqlParameters): Row | undefined
  /** Returns all rows. */
  all(...parameters: SqlParameters): Row[]
}

/** A prepared statement that may write. */
export interface Statement<Row> extends Query<Row> {
  /**
   * Runs the statement. `lastInsertRowid` is 0 until the current command has inserted a row. It is a `bigint` if it is
   * beyond 2^53.
   */
  run(...parameters: SqlParameters): { changes: number; lastInsertRowid: number | bigint }
}

/** The database as `read` and `changes` see it. It is not a copy: each query sees the member's latest state. */
export interface ReadonlyDatabase {
  /** The number of migrations that have run. During a rollout, it is lower than the machine's version. */
  readonly version: number
  /** Prepares one query whose rows are arrays. */
  prepare<Row = SqlValue[]>(sql: string, options: PrepareOptions & { readonly returnArrays: true }): Query<Row>
  /** Prepares one query, and throws if it would write. Statements are cached, so call this wherever you need one. */
  prepare<Row = SqlRow>(sql: string, options?: PrepareOptions): Query<Row>
}

/** The database as a command sees it. It works only until the command returns. */
export interface Database extends ReadonlyDatabase {
  /** Prepares one statement whose rows are arrays. */
  prepare<Row = SqlValue[]>(sql: string, options: PrepareOptions & { readonly returnArrays: true }): Statement<Row>
  /** Prepares one SELECT, INSERT, UPDATE or DELETE. Statements are cached, so call this wherever you need one. */
  prepare<Row = SqlRow>(sql: string, options?: PrepareOptions): Statement<Row>
  /**
   * Calls `work`, and undoes its changes to the database if it throws. The command may catch the error and continue.
   */
  transaction<Result>(work: () => Result): Result
}
