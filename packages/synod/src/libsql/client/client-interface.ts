/**
 * The interface of `@libsql/client`. It is declared here, so that programs compile without that package.
 *
 * @module
 */

/** How results represent SQLite's integers. With `number`, an integer beyond 2^53 throws a `RangeError`. */
export type IntMode = 'number' | 'bigint' | 'string'

/** A value in a result. */
export type Value = null | string | number | bigint | ArrayBuffer

/** The value of a parameter. A boolean is stored as 0 or 1, and a date as milliseconds since 1970. */
export type InValue = Value | boolean | Uint8Array | Date

/** A statement's parameters, by position or by name. A name may include its prefix. */
export type InArgs = InValue[] | Record<string, InValue>

/** One SQL statement, with or without parameters. */
export type InStatement = { sql: string; args?: InArgs } | string

/** Accepted for compatibility. All three modes behave alike, and may write. */
export type TransactionMode = 'write' | 'read' | 'deferred'

/** A row of a result. Its values can be read by position and by column name, but only the names are enumerable. */
export interface Row {
  /** The number of columns. */
  length: number
  [index: number]: Value
  [name: string]: Value
}

/** The result of a statement. */
export interface ResultSet {
  /** The names of the columns. */
  columns: string[]
  /** The declared type of each column, or an empty string if it has none. */
  columnTypes: string[]
  /** The rows that the statement returned. */
  rows: Row[]
  /** The number of rows that the statement changed. It is 0 for a statement with `RETURNING`. */
  rowsAffected: number
  /** The rowid of the last row that the transaction inserted. It is undefined if the statement has columns. */
  lastInsertRowid: bigint | undefined
  /** Returns the result with rows as arrays, bigints as strings, and blobs in base64. */
  toJSON(): unknown
}

/** An open transaction. Other writers wait until it ends, so always call `commit`, `rollback` or `close`. */
export interface Transaction {
  /** Runs one statement. If it fails, the transaction usually stays open. */
  execute(statement: InStatement): Promise<ResultSet>
  /** Runs one statement with these parameters. */
  execute(sql: string, args?: InArgs): Promise<ResultSet>
  /** Runs the statements until one fails. The changes of the earlier ones remain in the transaction. */
  batch(statements: (InStatement | [string, InArgs?])[]): Promise<ResultSet[]>
  /** Runs statements that are separated by semicolons, until one fails. */
  executeMultiple(sql: string): Promise<void>
  /** Commits the transaction, and resolves once a quorum has stored it. */
  commit(): Promise<void>
  /**
   * Undoes the transaction. It fails with `SQLITE_BUSY` if the transaction's reads cannot be confirmed, unless an
   * earlier call has reported that. It has no effect if the transaction has ended.
   */
  rollback(): Promise<void>
  /** Undoes the transaction without confirming its reads. It has no effect if the transaction has ended. */
  close(): void
  /** Whether the transaction has ended or was aborted. */
  readonly closed: boolean
}

/** A client of a replicated SQLite database. Calls take effect in their order, even if they are not awaited. */
export interface Client {
  /** Runs one statement. Unless a `BEGIN` has preceded it, it is a transaction of its own. */
  execute(statement: InStatement): Promise<ResultSet>
  /** Runs one statement with these parameters. */
  execute(sql: string, args?: InArgs): Promise<ResultSet>
  /** Runs the statements as one transaction. If one fails, none has any effect. */
  batch(statements: (InStatement | [string, InArgs?])[], mode?: TransactionMode): Promise<ResultSet[]>
  /** Like `batch`, but with foreign keys turned off, as rebuilding a table requires. */
  migrate(statements: InStatement[]): Promise<ResultSet[]>
  /** Waits for the write lock, and begins a transaction. */
  transaction(mode?: TransactionMode): Promise<Transaction>
  /**
   * Runs statements that are separated by semicolons, until one fails. The earlier ones stay committed. A transaction
   * that the script leaves open is rolled back, and the call then fails if that transaction has a write.
   */
  executeMultiple(sql: string): Promise<void>
  /** Always fails, as on a local file. Members replicate by themselves. */
  sync(): Promise<never>
  /** Rolls back the open transaction, turns foreign keys on, and reopens the client if it was closed. */
  reconnect(): void
  /** Rolls back the open transaction, and resolves once the member has stopped. */
  close(): Promise<void>
  /** Whether `close` was called. */
  readonly closed: boolean
  /** Always `file`. */
  readonly protocol: string
}
