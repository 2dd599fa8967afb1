/**
 * With `execution: 'leader'`, the leader records what a command does to the database, and every member repeats that.
 * Changesets would miss rowids, tables without a primary key, sequences and full-text indexes, and would fire triggers
 * twice. So the recorded writes are the statements themselves.
 *
 * Each write is a result of `encodeValue`: a `Boundary`, or the array of a `Step`.
 *
 * @module
 */
import { isPlainObject } from '../core/index.ts'
import { decodeValue, encodeValue, forEachWrite, type Writes } from '../machine/index.ts'
import { isSqlValue, type Bound, type Database, type Method, type SqlParameters } from './database.ts'
import type { Inputs } from './functions.ts'
import { mayWrite } from './sql-rules.ts'

/** Where a nested transaction begins and ends. Even an undone one affects `changes()` and `last_insert_rowid()`. */
export type Boundary = 'begin' | 'keep' | 'undo'

/** One recorded statement. `method` is how it was run, such as `run` or `all`. */
type Step = readonly [
  /** The SQL, or its position among the distinct texts that the command has used before. */
  sql: string | number,
  method: Method,
  /** The sum of the bits below. */
  flags: number,
  /** How many random numbers the command had drawn before the statement, or 0 if the statement draws none. */
  drawnBefore: number,
  ...parameters: unknown[],
]

/** The statement reads integers as `bigint`. */
const bigIntsBit = 1
/** A failed statement may keep some of its changes, as with OR FAIL. */
const failedBit = 2

/**
 * Counts the draws from a command's random source. A replay runs only the recorded statements, so it uses the counts to
 * skip the numbers that the command's JavaScript and its queries have drawn.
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
    this.drawn++
    return this.source()
  }
}

/** Records the statements of one command on the leader. */
export class Recording {
  private readonly writes: Writes
  private readonly inputs: CountedInputs
  private readonly positions = new Map<string, number>()

  constructor(writes: Writes, inputs: CountedInputs) {
    this.writes = writes
    this.inputs = inputs
  }

  boundary(boundary: Boundary): void {
    this.writes.add(JSON.stringify(boundary))
  }

  /** Calls `run`, and records its statement if that may have written. */
  statement<Result>(sql: string, bound: Bound, run: () => Result): Result {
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

  /** Returns the SQL itself the first time, and afterwards its position among the texts so far. */
  private referenceTo(sql: string): string | number {
    const position = this.positions.get(sql)
    if (position === undefined) this.positions.set(sql, this.positions.size)
    return position ?? sql
  }
}

/** Returns undefined if a parameter is invalid, so that the statement fails before it reaches the database. */
function encodableParameters(parameters: readonly unknown[]): unknown[] | undefined {
  const encodable: unknown[] = []

  for (const [at, parameter] of parameters.entries()) {
    if (isSqlValue(parameter)) encodable.push(encodableValue(parameter))
    else if (at === 0 && isPlainObject(parameter) && Object.values(parameter).every(isSqlValue))
      encodable.push(mapFields(parameter, encodableValue))
    else return undefined
  }
  return encodable
}

/** JSON lacks some numbers. They become an array with their text, which no other parameter can be. */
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

/** Throws if a statement fails that had succeeded, or the other way round. */
export function replay(writes: string, target: ReplayTarget): void {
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
  if (hadFailed) throw new Error(`a statement that failed on the leader succeeds when it is repeated: ${sql}`)
}
