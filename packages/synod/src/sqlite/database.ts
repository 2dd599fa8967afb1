/**
 * The database that a user's commands and queries get. The first half of this file is its public interface. The second
 * half implements `prepare` on top of Node.js's statements, whose parameters it checks and copies.
 *
 * @module
 */
import { isError, isInstance, isPlainObject } from '../core/index.ts'
import { placeholdersOf, type Placeholders } from './sql-rules.ts'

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

/** Parameters that have been checked. The type `never[]` lets them be passed to any overload of a native method. */
type CheckedParameters = never[]

/** The part of Node.js's `StatementSync` that is used here. */
interface NativeStatement {
  readonly sourceSQL: string
  setReadBigInts(enabled: boolean): void
  setReturnArrays(enabled: boolean): void
  get(...parameters: never[]): object | undefined
  all(...parameters: never[]): object[]
  run(...parameters: never[]): { changes: number | bigint; lastInsertRowid: number | bigint }
}

/** Returns the `prepare` method of a database whose statements go through `runner`. */
export function databaseOn(runner: Runner): Pick<Database, 'prepare'> {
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
        const bound = describeCall(method, readBigInts || method === 'run', given)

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
        all: (...parameters) =>
          execute('all', parameters, (statement, values) => statement.all(...values)).map(ordinaryRow),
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
 * Describes a call, and copies its parameters. After some errors, SQLite rolls back the whole transaction, and the
 * connection then repeats the earlier statements. By that time, the caller may have reused its buffers and objects.
 */
function describeCall(method: Method, readBigInts: boolean, given: readonly unknown[]): Bound {
  let bytes = 0
  const copy = (value: unknown): unknown => {
    if (typeof value === 'string' || isInstance(value, Uint8Array)) bytes += value.length
    // Only a blob is mutable, and an empty one has nothing to change.
    return isInstance(value, Uint8Array) && value.length > 0 ? Buffer.from(value) : value
  }

  const parameters = given.map((value) => {
    if (!isPlainObject(value)) return copy(value)
    const named: Record<string, unknown> = { ...value }
    for (const name of Object.keys(named)) named[name] = copy(named[name])
    return named
  })
  return { method, readBigInts, parameters, bytes }
}

/**
 * Throws unless all parameters are present, and have types that SQLite can store. Node.js itself would silently bind
 * NULL for a `Date` or an array, and its versions treat booleans and `undefined` differently.
 */
function checkParameters(parameters: readonly unknown[], statement: NativeStatement): CheckedParameters {
  for (const [at, value] of parameters.entries()) {
    // Only the first parameter may be an object with named ones. Error messages count positions from 1.
    if (at === 0 && isPlainObject(value)) {
      for (const [name, named] of Object.entries(value)) checkValue(named, name)
    } else {
      checkValue(value, at + 1)
    }
  }

  checkComplete(parameters, statement)
  return parameters as CheckedParameters
}

const placeholderCache = new WeakMap<NativeStatement, Placeholders>()

/** Throws if a parameter is missing, for which Node.js would silently bind NULL. */
function checkComplete(parameters: readonly unknown[], statement: NativeStatement): void {
  let needed = placeholderCache.get(statement)
  if (needed === undefined) {
    needed = placeholdersOf(statement.sourceSQL)
    placeholderCache.set(statement, needed)
  }

  const named = isPlainObject(parameters[0]) ? parameters[0] : undefined
  const positionalCount = parameters.length - (named === undefined ? 0 : 1)
  if (positionalCount < needed.positional) throw missingParameter(positionalCount + 1)

  // A named parameter may be given with or without its prefix: `:id` or `id`.
  const isGiven = (name: string): boolean => named !== undefined && Object.hasOwn(named, name)
  const missingName = needed.names.find((name) => !isGiven(name) && !isGiven(name.slice(1)))
  if (missingName !== undefined) throw missingParameter(missingName)
}

function missingParameter(nameOrPosition: string | number): TypeError {
  return new TypeError(`SQL parameter ${nameOrPosition} is missing: pass null to store NULL`)
}

/** Adds the remedy to Node.js's error for an integer beyond 2^53. */
function explainRangeError(error: unknown): unknown {
  if (!(isError(error) && 'code' in error && error.code === 'ERR_OUT_OF_RANGE')) return error
  return new RangeError(`${error.message}. Pass \`{ readBigInts: true }\` to \`prepare\``, { cause: error })
}

export function isSqlValue(value: unknown): value is SqlValue {
  const type = typeof value
  return type === 'string' || type === 'number' || type === 'bigint' || value === null || isInstance(value, Uint8Array)
}

function checkValue(value: unknown, name: string | number): void {
  if (isSqlValue(value)) return
  const found = isInstance(value, Object) || typeof value === 'function' ? value.constructor.name : typeof value
  throw new TypeError(`SQL parameter ${name} must be null, a number, a bigint, a string or a Uint8Array, not ${found}`)
}
