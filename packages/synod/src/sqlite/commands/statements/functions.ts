/**
 * Every member runs the same SQL, so that SQL must not read the member's own clock or random numbers. This module
 * replaces SQLite's date and random functions with ones that take both from the running command. A date function
 * substitutes the command's time for 'now', and then calls SQLite's original function.
 *
 * @module
 */
import type { DatabaseSync, SQLInputValue, SQLOutputValue, StatementSync } from 'node:sqlite'
import { isInstance } from '../../../core/index.ts'
import type { CommandContext } from '../../../machine/index.ts'
import { openDatabase } from '../../node-sqlite.ts'
import { tokensOf } from '../../statements/sql-tokens.ts'

/** Where the running statement gets the time and random numbers. */
export interface Inputs extends Pick<CommandContext, 'now' | 'random'> {
  /** Set for a read, which may use this computer's time zone. */
  readonly isLocal?: boolean
  /** Set for the migrations that create a new cluster's database. Nothing can reject them, so some checks are off. */
  readonly isInitial?: boolean
}

/**
 * For each date function, which of its arguments are time values, counted from 0. The arguments after them are
 * modifiers, such as '+1 day'. `strftime` has its format before the time value.
 */
const timeArguments = {
  date: [0],
  time: [0],
  datetime: [0],
  julianday: [0],
  unixepoch: [0],
  strftime: [1],
  timediff: [0, 1],
}
/** The keywords that read the clock, and the function that gives the same result. */
const keywords = { current_date: 'date', current_time: 'time', current_timestamp: 'datetime' }

/** Whether this name, in lower case, is that of a date function. */
export function isDateFunction(name: string): boolean {
  return Object.hasOwn(timeArguments, name) || Object.hasOwn(keywords, name)
}

const randomBytesMax = 2 ** 20

/**
 * Replaces the SQL functions that read the clock, also where a column default or a trigger calls them.
 *
 * `deterministic` is a trade-off. With it, SQLite evaluates a call with constant arguments only once per statement,
 * which is faster. But it then also accepts the functions in an index or a generated column, where 'now' would corrupt
 * data.
 */
export function replaceDateFunctions(db: DatabaseSync, inputs: () => Inputs, deterministic: boolean): void {
  const options = { varargs: true, useBigIntArguments: true, deterministic }
  for (const [name, positions] of Object.entries(timeArguments))
    db.function(name, options, (...values) => callBuiltIn(name, withoutClock(values, positions, inputs())))
  for (const [keyword, name] of Object.entries(keywords))
    db.function(keyword, { deterministic }, () => callBuiltIn(name, [new Date(inputs().now).toISOString()]))
}

export function replaceRandomFunctions(db: DatabaseSync, inputs: () => Inputs): void {
  db.function('random', () => {
    // A signed 64-bit integer, from two draws of 32 bits each.
    const half = (): bigint => BigInt(Math.floor(inputs().random() * 2 ** 32))
    return BigInt.asIntN(64, (half() << 32n) | half())
  })
  db.function('randomblob', (length) => {
    if (Number(length) > randomBytesMax) throw new RangeError(`randomblob() returns at most ${randomBytesMax} bytes`)
    const { random } = inputs()

    // Like SQLite's own function, this returns at least one byte.
    const size = Math.trunc(Math.max(1, Number(length) || 1))
    const blob = sharedBlobOf(size)
    for (let at = 0; at < size; at++) blob[at] = random() * 256
    return blob
  })
}

/** The memory for the results of `randomblob`. */
let blobMemory: Uint8Array | undefined
/** The views of `blobMemory`, by their length. */
const sharedBlobs = new Map<number, Uint8Array>()
const sharedBlobsMax = 1024

/**
 * Returns an array for a function's result, which is valid until the next call. Node.js keeps every result alive until
 * the statement has ended, so a new array for each row would fill the heap. SQLite copies the bytes at once.
 */
function sharedBlobOf(length: number): Uint8Array {
  const known = sharedBlobs.get(length)
  if (known !== undefined) return known

  blobMemory ??= new Uint8Array(randomBytesMax)
  const blob = blobMemory.subarray(0, length)
  if (sharedBlobs.size < sharedBlobsMax) sharedBlobs.set(length, blob)
  return blob
}

/** Returns a date function's arguments with the command's time in place of 'now'. Throws if they use the time zone. */
function withoutClock(given: SQLOutputValue[], positions: readonly number[], inputs: Inputs): SQLInputValue[] {
  // If the arguments end just where the time value belongs, as in `date()`, that value is 'now'.
  const lacksTimeValue = given.length === positions[0]
  const values = lacksTimeValue ? [...given, 'now'] : given
  const now = (): string => new Date(inputs.now).toISOString()

  return values.flatMap((value, at): SQLInputValue[] => {
    const word = wordOf(value)

    const isTimeValue = positions.includes(at)
    if (!isTimeValue) {
      if ((word === 'localtime' || word === 'utc') && inputs.isLocal !== true) throw new Error(onlyInRead(word))
      return [value]
    }

    if (word === 'now') return [now()]
    if (word !== 'subsec' && word !== 'subsecond') return [value]

    // As a time value, 'subsec' is short for 'now' followed by the modifier 'subsec'. Only `timediff`, the one function
    // with two time values, takes no modifiers.
    const takesModifiers = positions.length === 1
    return takesModifiers ? [now(), word] : [now()]
  })
}

function onlyInRead(modifier: string): string {
  return `the modifier '${modifier}' is allowed only in a read, because members can be in different time zones`
}

/** Returns the reason why a command could not evaluate this SQL, if it passes a time zone to a date function. */
export function refusalOfTimeZone(sql: string): string | undefined {
  const tokens = tokensOf(sql).map((token) => token.toLowerCase())
  // The token before each open parenthesis. The last one names the innermost function.
  const enclosing: string[] = []

  for (const [at, token] of tokens.entries()) {
    if (token === '(') enclosing.push(tokens[at - 1] ?? '')
    if (token === ')') enclosing.pop()

    const isTimeZone = (token === "'localtime'" || token === "'utc'") && tokens[at - 1] === ','
    if (isTimeZone && Object.hasOwn(timeArguments, enclosing.at(-1) ?? '')) return onlyInRead(token.slice(1, -1))
  }
  return undefined
}

/**
 * Returns the keyword that SQLite would see in an argument. Its date functions read a blob as text, ignore case, and
 * stop at a NUL character. Ten characters are enough, since the longest keyword has nine.
 */
function wordOf(value: SQLOutputValue): string | undefined {
  const text = isInstance(value, Uint8Array) ? String.fromCharCode(...value.subarray(0, 10)) : value
  return typeof text === 'string' ? text.slice(0, 10).split('\0')[0]?.toLowerCase() : undefined
}

/** An empty database that still has SQLite's original functions. */
let calculator: DatabaseSync | undefined
/** The prepared statements that call those functions, by their SQL. */
const calls = new Map<string, StatementSync>()

/** Returns the result of SQLite's original function for these arguments. */
function callBuiltIn(name: string, values: readonly SQLInputValue[]): SQLOutputValue {
  const sql = `SELECT ${name}(${values.map(() => '?').join()}) AS result`
  let call = calls.get(sql)
  if (call === undefined) {
    calculator ??= openDatabase(':memory:')
    call = calculator.prepare(sql)
    call.setReadBigInts(true)
    calls.set(sql, call)
  }

  return call.get(...values)?.['result'] ?? null
}
