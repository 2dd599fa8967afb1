import { isError, isInstance, isPlainObject } from '../../core/index.ts'
import type { Database, PrepareOptions, Statement } from '../database.ts'
import { discardRows } from './discard-rows.ts'
import { checkParameters, type CheckedParameters, type NativeStatement } from './parameters.ts'

// Implements `prepare` of the database that a user's commands and queries get, on top of Node.js's statements.

/**
 * Connects a user's statement to the SQLite connection. A runner finds or prepares Node.js's own (_native_) statement
 * for `sql`, passes it to `use`, and returns the result. `bound` describes the call that `use` will make, and is absent
 * if the statement is only being prepared.
 *
 * A user's statement asks the runner on every call, and keeps no native statement. So it still works after a restored
 * snapshot has replaced the connection.
 */
export type Runner = <Result>(sql: string, use: (statement: NativeStatement) => Result, bound?: Bound) => Result

export type Method = keyof Statement<unknown>

/** Describes one call of `get`, `all` or `run`, with copies of the parameters that are bound to the statement. */
export interface Bound {
  readonly method: Method
  readonly readBigInts: boolean
  readonly parameters: readonly unknown[]
  /** The total length of the texts and blobs among the parameters. */
  readonly bytes: number
}

/**
 * Returns the `prepare` method of a database whose statements go through `runner`. While `replacesEmptyBlobs` returns
 * false, an empty array is passed to Node.js as it is, as in earlier releases. While `isReplaying` returns true, `all`
 * returns no rows, because nobody reads them, and they might not fit into memory.
 */
export function databaseOn(
  runner: Runner,
  replacesEmptyBlobs = (): boolean => true,
  isReplaying = (): boolean => false,
): Pick<Database, 'prepare'> {
  return {
    prepare<Row>(sql: string, { readBigInts = false, returnArrays = false }: PrepareOptions = {}): Statement<Row> {
      // Prepare the statement without running it, so that invalid SQL throws now, and not at the first call.
      runner(sql, () => undefined)

      /** What `get`, `all` and `run` have in common. `callNative` calls the native method of that name. */
      const execute = <Result>(
        method: Method,
        given: readonly unknown[],
        callNative: (statement: NativeStatement, parameters: CheckedParameters) => Result,
      ): Result => {
        // The method `run` always reads integers as `bigint`. Node.js would otherwise throw for a large rowid, when the
        // row has already been inserted.
        const bound = describeCall(method, readBigInts || method === 'run', given, replacesEmptyBlobs)

        const use = (statement: NativeStatement): Result => {
          // Native statements are cached and shared, so the options are set anew for each call.
          statement.setReadBigInts(bound.readBigInts)
          statement.setReturnArrays(returnArrays)
          try {
            return callNative(statement, checkParameters(bound.parameters, statement))
          } catch (error) {
            throw explainRangeError(error)
          }
        }
        return runner(sql, use, bound)
      }

      // Node.js returns objects without a prototype, so they are copied into ordinary ones.
      const ordinaryRow = (row: object): Row => (returnArrays ? row : { ...row }) as Row

      return {
        get(...parameters) {
          const row = execute('get', parameters, (statement, values) => statement.get(...values))
          return row && ordinaryRow(row)
        },
        all(...parameters) {
          if (!isReplaying())
            return execute('all', parameters, (statement, values) => statement.all(...values)).map(ordinaryRow)

          execute('all', parameters, (statement, values) => discardRows(statement, ...values))
          return []
        },
        run(...parameters) {
          const result = execute('run', parameters, (statement, values) => statement.run(...values))
          const fitsNumber = !readBigInts && Number.isSafeInteger(Number(result.lastInsertRowid))
          const lastInsertRowid = fitsNumber ? Number(result.lastInsertRowid) : result.lastInsertRowid
          return { changes: Number(result.changes), lastInsertRowid }
        },
      }
    },
  }
}

/**
 * An empty array that every Node.js binds as a blob. Node.js 24.12 passes SQLite the address of an array's memory, and
 * SQLite binds NULL if there is none. This array has an address, because its buffer is not empty.
 */
export const emptyBlob: Uint8Array = new Uint8Array(new ArrayBuffer(1), 0, 0)

/**
 * Describes a call, and copies its parameters. After some errors, SQLite rolls back the whole transaction, and the
 * connection then repeats the earlier statements. By that time, the caller may have reused its buffers and objects.
 */
function describeCall(
  method: Method,
  readBigInts: boolean,
  given: readonly unknown[],
  replacesEmptyBlobs: () => boolean,
): Bound {
  let bytes = 0
  const copy = (value: unknown): unknown => {
    if (typeof value === 'string' || isInstance(value, Uint8Array)) bytes += value.length

    // Only a blob is mutable.
    if (!isInstance(value, Uint8Array)) return value
    if (value.length > 0) return Buffer.from(value)
    return replacesEmptyBlobs() ? emptyBlob : value
  }

  const parameters = given.map((value) => {
    if (!isPlainObject(value)) return copy(value)
    const named: Record<string, unknown> = { ...value }
    for (const name of Object.keys(named)) named[name] = copy(named[name])
    return named
  })
  return { method, readBigInts, parameters, bytes }
}

/** Adds the remedy to Node.js's error for an integer beyond 2^53. */
function explainRangeError(error: unknown): unknown {
  if (!(isError(error) && 'code' in error && error.code === 'ERR_OUT_OF_RANGE')) return error
  return new RangeError(`${error.message}. Pass \`{ readBigInts: true }\` to \`prepare\``, { cause: error })
}
