import { constants } from 'node:buffer'
import { assert } from '../../../core/index.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import { resultOutOfMemory, ResultRefused } from '../../sql/result-size.ts'
import { resultCode, type Pointer, type SqliteError } from './c-api.ts'
import type { Instance } from './instance.ts'

/** What a statement needs of its connection. */
export interface StatementHost {
  readonly instance: Instance
  /** A pointer to `sqlite3_free`. */
  readonly free: Pointer
  /** Must surround all calls of SQLite. */
  call<Result>(work: () => Result): Result
  /** Like `call`, for the steps of a statement. */
  run(statement: Pointer, work: () => void): void
  lastError(): SqliteError
  closed(statement: PreparedStatement): void
}

const valueType = { integer: 1, float: 2, text: 3, blob: 4, null: 5 }
/** SQLITE_STMTSTATUS_REPREPARE */
const repreparationCounter = 5
/** The copy of a larger row counts toward SQLite's memory. */
const uncountedRowBytes = 2 ** 20
const textTooLong = 'a text in the result is longer than JavaScript allows: select it in parts with substr()'

/** `Connection.prepare` returns it. Its memory is freed only by its own `close`, or by that of its connection. */
export class PreparedStatement {
  /** The text that follows the statement. */
  readonly rest: string
  /** The names of the result's columns. After a change of the schema, `run` brings them up to date. */
  columns: readonly string[] = []
  /** The declared type of each column, or an empty string. */
  columnTypes: readonly string[] = []
  private readonly host: StatementHost
  /** It is 0 once the statement is closed. */
  private pointer: Pointer
  /** The length of the current row's texts and blobs that have been read. */
  private rowBytes = 0

  constructor(host: StatementHost, pointer: Pointer, rest: string) {
    this.host = host
    this.pointer = pointer
    this.rest = rest
    this.describe()
  }

  private describe(): void {
    const { pointer } = this
    const { instance } = this.host
    const { c } = instance
    const length = c.sqlite3_column_count(pointer)

    this.columns = Array.from({ length }, (_, at) => instance.textAt(c.sqlite3_column_name(pointer, at)) ?? '')
    this.columnTypes = Array.from({ length }, (_, at) => instance.textAt(c.sqlite3_column_decltype(pointer, at)) ?? '')
  }

  /**
   * Runs the statement to its end, with a value for each of its first slots. A `number` is bound as a float, and an
   * integer comes back as a `bigint`. `takeRow` may throw to end the statement, which does not take back its changes.
   */
  run(values: readonly SqlValue[], takeRow?: (row: SqlValue[]) => void): void {
    assert(this.pointer !== 0, 'the statement is open')
    const { host, pointer } = this
    const { instance } = host

    const execute = (): void => {
      for (const [at, value] of values.entries()) if (this.bind(at + 1, value) !== resultCode.ok) throw host.lastError()
      this.stepThrough(takeRow)
    }

    // A parameter may be large, and would stay in memory until the next run.
    const reset = (): void => {
      instance.c.sqlite3_reset(pointer)
      if (values.length > 0) instance.c.sqlite3_clear_bindings(pointer)
    }
    host.run(pointer, () => instance.thenCleanUp(execute, reset))
  }

  /** Returns SQLite's result code. */
  private bind(slot: number, value: SqlValue): number {
    const { pointer } = this
    const { instance, free } = this.host
    const { c } = instance

    if (value === null) return c.sqlite3_bind_null(pointer, slot)
    if (typeof value === 'number') return c.sqlite3_bind_double(pointer, slot, value)

    if (typeof value === 'bigint') {
      if (BigInt.asIntN(64, value) !== value) throw new RangeError(`SQL parameter ${slot} does not fit into 64 bits`)
      return c.sqlite3_bind_int64(pointer, slot, value)
    }

    // SQLite frees the copy, even if it refuses it.
    const bytes = Buffer.byteLength(value)
    const copy = instance.copyIn(value, bytes)
    return typeof value === 'string'
      ? c.sqlite3_bind_text(pointer, slot, copy, bytes, free)
      : c.sqlite3_bind_blob(pointer, slot, copy, bytes, free)
  }

  private stepThrough(takeRow: ((row: SqlValue[]) => void) | undefined): void {
    const { host, pointer } = this
    const { c } = host.instance

    // The first step prepares the statement again if the schema has changed. Reading the counter resets it.
    let code = c.sqlite3_step(pointer)
    if (c.sqlite3_stmt_status(pointer, repreparationCounter, 1) > 0) this.describe()

    for (; code === resultCode.row; code = c.sqlite3_step(pointer)) takeRow?.(this.currentRow())
    if (code !== resultCode.done) throw host.lastError()
  }

  private currentRow(): SqlValue[] {
    const row: SqlValue[] = []
    this.rowBytes = 0
    for (let column = 0; column < this.columns.length; column++) row.push(this.valueIn(column))
    return row
  }

  private valueIn(column: number): SqlValue {
    const { pointer } = this
    const { instance } = this.host
    const { c } = instance

    const type = c.sqlite3_column_type(pointer, column)
    if (type === valueType.integer) return c.sqlite3_column_int64(pointer, column)
    if (type === valueType.float) return c.sqlite3_column_double(pointer, column)
    if (type === valueType.null) return null

    // `sqlite3_column_text` may copy a text, only to add a zero byte. A blob of zeros is made here, which can fail.
    const length = c.sqlite3_column_bytes(pointer, column)
    const start = c.sqlite3_column_blob(pointer, column)
    if (start === 0 && length > 0) throw resultOutOfMemory()

    // Thousands of columns can show one large value, which SQLite has only once.
    this.rowBytes += length
    if (this.rowBytes > uncountedRowBytes && !instance.mayTake(this.rowBytes)) throw resultOutOfMemory()

    if (type === valueType.blob) return instance.bytesAt(start, length).slice()
    if (length > constants.MAX_STRING_LENGTH) throw new ResultRefused(textTooLong, resultCode.tooBig)
    return instance.heap.toString('utf8', start, start + length)
  }

  close(): void {
    const { host, pointer } = this
    if (pointer === 0) return

    if (host.instance.brokenBy === undefined) host.call(() => host.instance.c.sqlite3_finalize(pointer))
    this.pointer = 0
    host.closed(this)
  }
}
