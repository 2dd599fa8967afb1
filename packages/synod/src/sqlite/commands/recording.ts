/**
 * With `execution: 'leader'`, the leader _records_ the SQL statements with which a command writes, and every member
 * then _replays_ those statements.
 *
 * Recording the changed rows instead, as SQLite's changesets do, would not work. Changesets miss rowids, tables without
 * a primary key, sequences and full-text indexes, and applying them would fire triggers a second time.
 *
 * A recording is a list of encoded values, each of which is a `Boundary` or a `Step`. This one is of a command that
 * inserts 'a', and then fails to insert 'b' with the same SQL in a nested transaction:
 *
 *     ["INSERT INTO t VALUES (?)", "all", 0, 0, "a"]
 *     "begin"
 *     [0, "all", 2, 0, "b"]      The first 0 refers to the SQL above, and the 2 is `failedBit`.
 *     "undo"
 *
 * @module
 */
import { isPlainObject } from '../../core/index.ts'
import { decodeValue, encodeValue, forEachWrite, type Writes } from '../../machine/index.ts'
import type { Database, SqlParameters } from '../database.ts'
import { isStackOverflow } from '../node-sqlite.ts'
import { isSqlValue } from '../statements/parameters.ts'
import type { Bound, Method } from '../statements/prepare.ts'
import { withoutLiterals } from '../statements/without-literals.ts'
import type { Inputs } from './statements/functions.ts'
import { mayWrite } from './statements/sql-rules.ts'

/**
 * The beginning of a nested transaction, or its end, at which it is kept or undone. Even an undone transaction is
 * recorded, because it affects what `changes()` and `last_insert_rowid()` return afterwards.
 */
export type Boundary = 'begin' | 'keep' | 'undo'

/** One recorded statement. */
type Step = readonly [
  /**
   * The SQL. If the command has used the same SQL before, this is only its index among the command's distinct texts.
   */
  sql: string | number,
  /** How the statement was run: `get`, `all` or `run`. */
  method: Method,
  /** The sum of `bigIntsBit` and `failedBit`, as far as they apply. */
  flags: number,
  /** How many random numbers the command had drawn before the statement, or 0 if the statement draws none. */
  drawnBefore: number,
  ...parameters: unknown[],
]

/** The statement reads integers as `bigint`. */
const bigIntsBit = 1
/** The statement has failed. It is recorded anyway, because it may keep some of its changes, as with OR FAIL. */
const failedBit = 2

/**
 * Wraps a command's source of random numbers, and counts the draws.
 *
 * A replayed statement must get the same random numbers as on the leader. But there, the command's JavaScript and its
 * queries have drawn numbers too, and those are not replayed. The counts tell a replay how many numbers to skip.
 */
export class CountedInputs implements Inputs {
  readonly now: number
  drawn = 0
  private readonly source: () => number

  constructor({ now, random }: Inputs) {
    this.now = now
    this.source = random
  }

  readonly random = (): number => {
    // Count the number only once it is drawn, because the call may overflow the stack.
    const number = this.source()
    this.drawn++
    return number
  }
}

/** Records the statements of one command on the leader. */
export class Recording {
  /**
   * The number of statements that are running, or that a stack overflow has interrupted. Such a statement may have run
   * without being recorded, or have failed where a replay would succeed. Its command must therefore be rejected.
   */
  unfinishedStatements = 0
  private readonly writes: Writes
  private readonly inputs: CountedInputs
  /** The index of each distinct SQL text that the command has used so far. */
  private readonly indexBySql = new Map<string, number>()

  constructor(writes: Writes, inputs: CountedInputs) {
    this.writes = writes
    this.inputs = inputs
  }

  boundary(boundary: Boundary): void {
    this.writes.add(JSON.stringify(boundary))
  }

  /** Calls `run`, which runs the statement. Records it, unless it cannot have written anything. */
  statement<Result>(sql: string, bound: Bound, run: () => Result): Result {
    this.unfinishedStatements++
    try {
      const result = this.runAndRecord(sql, bound, run)
      this.unfinishedStatements--
      return result
    } catch (error) {
      if (!isStackOverflow(error)) this.unfinishedStatements--
      throw error
    }
  }

  /** Throws if the command has exceeded the size of a log entry, even if it has caught that error. */
  checkSize(): void {
    this.writes.checkSpaceFor(0)
  }

  private runAndRecord<Result>(sql: string, bound: Bound, run: () => Result): Result {
    const parameters = mayWrite(sql) ? encodableParameters(bound.parameters) : undefined
    if (parameters === undefined) return run()

    const drawnBefore = this.inputs.drawn
    let hasFailed = true
    try {
      const result = run()
      hasFailed = false
      return result
    } finally {
      const flags = (bound.readBigInts ? bigIntsBit : 0) + (hasFailed ? failedBit : 0)
      const hasDrawn = this.inputs.drawn > drawnBefore
      const step: Step = [this.referenceTo(sql), bound.method, flags, hasDrawn ? drawnBefore : 0, ...parameters]
      this.writes.add(encodeValue(step, 'a statement'))
    }
  }

  /** Returns the SQL itself the first time, and afterwards its index among the distinct texts so far. */
  private referenceTo(sql: string): string | number {
    const index = this.indexBySql.get(sql)
    if (index === undefined) this.indexBySql.set(sql, this.indexBySql.size)
    return index ?? sql
  }
}

/**
 * Returns the parameters in a form that can be encoded. Returns undefined if one is invalid: such a statement fails
 * before it reaches the database, so it need not be recorded.
 */
function encodableParameters(parameters: readonly unknown[]): unknown[] | undefined {
  const encodable: unknown[] = []

  for (const [at, parameter] of parameters.entries()) {
    if (isSqlValue(parameter)) {
      encodable.push(encodableValue(parameter))
      continue
    }

    // The only other valid parameter is an object with named ones, in the first position.
    const isNamed = at === 0 && isPlainObject(parameter) && Object.values(parameter).every(isSqlValue)
    if (!isNamed) return undefined
    encodable.push(mapFields(parameter, encodableValue))
  }
  return encodable
}

/**
 * JSON cannot express -0, NaN and the infinities. Each becomes an array with its text, which no real parameter can be.
 */
function encodableValue(value: unknown): unknown {
  if (Object.is(value, -0)) return ['-0']
  return typeof value === 'number' && !Number.isFinite(value) ? [String(value)] : value
}

function decodedParameter(parameter: unknown): unknown {
  if (Array.isArray(parameter)) return Number(parameter[0])
  return isPlainObject(parameter) ? mapFields(parameter, decodedParameter) : parameter
}

function mapFields(named: object, convert: (value: unknown) => unknown): object {
  return Object.fromEntries(Object.entries(named).map(([name, value]) => [name, convert(value)]))
}

/** Where recorded writes are repeated. `db` must draw its random numbers from `inputs`. */
export interface ReplayTarget {
  readonly db: Pick<Database, 'prepare'>
  readonly inputs: CountedInputs
  readonly boundary: (boundary: Boundary) => void
}

/** Repeats a command's recorded statements. Throws if one fails that had succeeded on the leader, or the reverse. */
export function replay(writes: string, target: ReplayTarget): void {
  // The distinct SQL texts so far, to which later steps refer by their index.
  const texts: string[] = []

  forEachWrite(writes, (line) => {
    const write = decodeValue(line) as Boundary | Step
    if (typeof write === 'string') {
      target.boundary(write)
      return
    }

    const [reference] = write
    if (typeof reference === 'string') texts.push(reference)
    const sql = typeof reference === 'string' ? reference : (texts[reference] ?? '')
    repeatStep(sql, write, target)
  })
}

function repeatStep(sql: string, step: Step, { db, inputs }: ReplayTarget): void {
  const [, method, flags, drawnBefore, ...given] = step
  const hadFailed = (flags & failedBit) !== 0
  const parameters = given.map(decodedParameter) as SqlParameters

  // Skip the random numbers that the command drew outside its recorded statements.
  while (inputs.drawn < drawnBefore) inputs.random()

  try {
    const statement = db.prepare(sql, { readBigInts: (flags & bigIntsBit) !== 0, returnArrays: true })
    statement[method](...parameters)
  } catch (error) {
    if (hadFailed) return
    throw error
  }
  if (hadFailed)
    throw new Error(`a statement that failed on the leader succeeds when it is repeated: ${withoutLiterals(sql)}`)
}
