/**
 * SQLite's own build with its authors' JavaScript, and none of Synod's. It has the members' version, which `node:sqlite`
 * lacks. Its files are in memory.
 *
 * @module
 */
import initializeSqlite, { type Database } from '@sqlite.org/sqlite-wasm'
import type { Result } from './outcome.ts'
import type { Value } from './scenario.ts'

const { capi, config, oo1, SQLite3Error } = await initializeSqlite()

// The library would print each statement that fails.
Object.assign(config, { warn: () => undefined })

/** It has SQLite's message, and its extended result code. */
export class PlainError extends Error {
  readonly errcode: number

  constructor(message: string, errcode: number) {
    super(message)
    this.errcode = errcode
  }
}

export class PlainConnection {
  private readonly db: Database

  /** Connections with the same name share a database. Only one of them may have a transaction at a time. */
  constructor(name: string) {
    // This VFS has no locks. R*Tree may leave a read open, which would otherwise keep the other connections from writing.
    this.db = new oo1.DB(`/${name}`, 'c', 'unix-none')

    // The library switches this on, which changes the codes of a virtual table's errors.
    capi.sqlite3_extended_result_codes(this.db, 0)
    this.exec('PRAGMA page_size = 4096; PRAGMA foreign_keys = ON')
  }

  get isTransaction(): boolean {
    return capi.sqlite3_get_autocommit(this.db) === 0
  }

  exec(sql: string): void {
    this.db.exec(sql)
  }

  /** Throws a `PlainError` if SQLite refuses the statement. */
  run(sql: string, args: readonly Value[] = []): Result & { readonly rows: Value[][] } {
    const { db } = this
    const statement = this.orPlainError(() => db.prepare(sql))

    try {
      for (const [at, value] of args.entries()) {
        // The library would bind a float without a fraction as an integer.
        if (typeof value === 'number') capi.sqlite3_bind_double(statement, at + 1, value)
        else statement.bind(at + 1, value)
      }

      const positions = Array.from({ length: statement.columnCount }, (_, at) => at)
      const columns = positions.map((at) => statement.getColumnName(at))
      const columnTypes = positions.map((at) => capi.sqlite3_column_decltype(statement, at) ?? '')
      const valueAt = (at: number): Value =>
        capi.sqlite3_column_type(statement, at) === capi.SQLITE_INTEGER
          ? capi.sqlite3_column_int64(statement, at)
          : (statement.get(at) as Value)

      const rows: Value[][] = []
      while (this.orPlainError(() => statement.step())) rows.push(positions.map(valueAt))

      const counters = { rowsAffected: capi.sqlite3_changes(db), lastInsertRowid: capi.sqlite3_last_insert_rowid(db) }
      return { columns, columnTypes, rows, ...counters }
    } finally {
      statement.finalize()
    }
  }

  private orPlainError<Outcome>(work: () => Outcome): Outcome {
    try {
      return work()
    } catch (error) {
      if (!(error instanceof SQLite3Error)) throw error
      throw new PlainError(capi.sqlite3_errmsg(this.db), capi.sqlite3_extended_errcode(this.db))
    }
  }

  close(): void {
    this.db.close()
  }
}
