import type { DatabaseSync, StatementResultingChanges, StatementSync } from 'node:sqlite'
import type { Eventual } from '../../../platform/eventual.ts'
import { isPlainObject, present } from '../../../core/index.ts'
import type { ChangeInputs } from '../../../machine/index.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import { prepareOne } from '../../sql/one-statement.ts'
import { bytesOf, type nativeArgumentsOf } from '../../sql/parameters.ts'
import { rowsWithin, sqliteValueBytesMax, type ResultLimit } from '../../sql/result-size.ts'
import { finalize } from './finalize.ts'
import { RepeatableInputs } from './repeatable-inputs.ts'

export type Authorizer = NonNullable<Parameters<DatabaseSync['setAuthorizer']>[0]>
export type NativeArguments = ReturnType<typeof nativeArgumentsOf>

/** One of the user's statements. Rows are arrays, and integers are of the type `bigint`. */
export interface NativeStatement {
  readonly columns: readonly string[]
  readonly columnTypes: readonly string[]
  /** Fails with `ResultRefused` if the rows exceed the limit. */
  all(parameters: NativeArguments, limit: ResultLimit | undefined): Eventual<SqlValue[][]>
  run(parameters: NativeArguments): Eventual<StatementResultingChanges>
  /** Frees the statement's memory. It must not run afterward. */
  close(): void
}

/**
 * One of SQLite's connections, on the member's thread or on another. On another, whatever may be slow returns a promise.
 * Until that has settled, only `close` may be called, on any connection of that thread.
 */
export interface Database {
  readonly isOpen: boolean
  readonly isTransaction: boolean
  setAuthorizer(authorize: Authorizer): void
  /** Fixes the time and the random numbers of the next statement, if this connection is able to. */
  useInputs(inputs: ChangeInputs | undefined): void
  /** Sets SQLite's limit on one text, blob or stored row, if this version of Node.js can. */
  limitValues(bytesMax: number): void
  /** Runs some of Synod's own statements. */
  exec(sql: string): void
  /** Runs one of Synod's own statements, and keeps it prepared. */
  rows(sql: string): SqlValue[][]
  /** Like `exec` and then `rows`, with only one request to another thread. */
  rowsAfter(script: string, sql: string): SqlValue[][]
  /** Throws if another statement follows the first. */
  prepare(sql: string): NativeStatement
  /** Like `prepare`, for a statement for which that may take long. */
  prepareSlow(sql: string): Eventual<NativeStatement>
  commit(): Eventual<unknown>
  close(): void
}

/** A connection on the member's thread. */
export class LocalDatabase implements Database {
  private readonly db: DatabaseSync
  private readonly ownStatements = new Map<string, PlainStatement>()
  private inputs: RepeatableInputs | undefined
  private valueBytesMax = sqliteValueBytesMax
  /** Keeps the authorizer alive. See `weakly`. */
  authorize: Authorizer | undefined

  constructor(db: DatabaseSync) {
    this.db = db
  }

  get isOpen(): boolean {
    return this.db.isOpen
  }

  get isTransaction(): boolean {
    return this.db.isTransaction
  }

  setAuthorizer(authorize: Authorizer): void {
    this.authorize = authorize
    this.db.setAuthorizer(weakly(new WeakRef(authorize)))
  }

  useInputs(inputs: ChangeInputs | undefined): void {
    this.inputs ??= new RepeatableInputs(this.db)
    this.inputs.use(inputs)
  }

  limitValues(bytesMax: number): void {
    if (bytesMax === this.valueBytesMax || !this.db.isOpen) return

    const { limits }: Partial<DatabaseSync> = this.db
    if (limits !== undefined) limits.length = bytesMax
    this.valueBytesMax = bytesMax
  }

  exec(sql: string): void {
    this.db.exec(sql)
  }

  rows(sql: string): SqlValue[][] {
    let native = this.ownStatements.get(sql)
    if (native === undefined) {
      native = withPlainRows(this.db.prepare(sql))
      this.ownStatements.set(sql, native)
    }
    return native.all()
  }

  rowsAfter(script: string, sql: string): SqlValue[][] {
    this.exec(script)
    return this.rows(sql)
  }

  prepare(sql: string): NativeStatement {
    const native = withPlainRows(prepareOne(this.db, sql))
    const described = native.columns()

    return {
      columns: described.map(({ name }) => name),
      columnTypes: described.map(({ type }) => type ?? ''),
      all: (parameters, limit) => {
        try {
          if (limit === undefined) return native.all(...parameters)
          return rowsWithin(limit, native.iterate(...parameters))
        } finally {
          releaseParameters(native, parameters)
        }
      },
      run: (parameters) => {
        try {
          return native.run(...parameters)
        } finally {
          releaseParameters(native, parameters)
        }
      },
      close: () => {
        if (this.db.isOpen) finalize(native)
      },
    }
  }

  prepareSlow(sql: string): Eventual<NativeStatement> {
    return this.prepare(sql)
  }

  commit(): Eventual<unknown> {
    return this.rows('COMMIT')
  }

  close(): void {
    this.db.close()
  }
}

/**
 * Even after `close`, Node.js keeps a connection in memory while one of its statements is, and the authorizer with it.
 * An authorizer that refers to the connection's owner, and so to its statements, would keep all of them forever.
 */
function weakly(authorizer: WeakRef<Authorizer>): Authorizer {
  return (...action) => present(authorizer.deref(), 'a connection that is in use has its authorizer')(...action)
}

/** A cached statement may keep positional parameters of this total length. */
const keptBytesMax = 1024

/** SQLite keeps a copy of the parameters until the next call. An iterator that never steps binds none in their place. */
function releaseParameters(native: StatementSync, parameters: NativeArguments): void {
  const hasNames = isPlainObject(parameters[0])
  if (hasNames || bytesOf(parameters) > keptBytesMax) native.iterate().return?.()
}

/** The types of Node.js do not know that `setReturnArrays` changes the rows. */
type PlainStatement = {
  all(...parameters: unknown[]): SqlValue[][]
  iterate(...parameters: unknown[]): IterableIterator<SqlValue[]>
} & StatementSync

/** Makes a statement return its rows as arrays, and its integers as `bigint`. */
export function withPlainRows(native: StatementSync): PlainStatement {
  native.setReadBigInts(true)
  native.setReturnArrays(true)
  return native as PlainStatement
}
