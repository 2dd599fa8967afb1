/**
 * A statement first gets an _attempt_ on the member's thread, because most cost less than the messages to another. One
 * that needs more than about a millisecond is stopped with `NeedsThread`, and starts again on another thread.
 *
 * The work is counted in _checks_. SQLite makes one after every 1,000 instructions, and after every 16 pages that it
 * reads. So the same statement takes the same path on a busy machine, and in a simulation.
 *
 * No check happens inside a function. An attempt therefore allows only the functions whose time grows no faster than
 * their arguments and their result, and limits the size of those.
 *
 * @module
 */
import { messageOf } from '../../../core/index.ts'
import { codeOf, isStackOverflow } from '../../../sqlite/node-sqlite.ts'
import { NeedsThread } from '../../sql/contract.ts'
import { resultCode, SqliteError } from '../engine/c-api.ts'
import type { Bounds } from './database.ts'
import { cachedLengthMax } from './statement-cache.ts'

const checksPerStatement = 64
/** To repeat an earlier statement of its transaction on a thread costs as much as this many checks. */
const checksPerRepetition = 4
/** The most that a statement gets for that reason. */
const checksInLongTransaction = 2500
/** All statements of one call share this many, and each takes at least one. */
const checksPerCall = 12_000
/** All calls of a transaction that moves early share this many. */
const checksBeforeEarlyMove = 1000
/** To prepare a statement takes one check for this many characters. */
const charactersPerCheck = 20
/** In a tick in which queries have used this many, the next ones get only two. */
const checksPerTick = 640
/** The checks do not show a slow disk. So after the first, a statement gets this long, and a part of it for each further one. */
const lateness = { baseMs: 10, msPerCheck: 0.05 }
/** The limit on a value or a row. On the second, `instr` takes about 10 ms at worst. */
const valueBytesMax = { usual: 256 * 1024, withSlowSchema: 8 * 1024 }

/** `instr`, `replace` and the three kinds of `trim` are missing, because they multiply the lengths of two arguments. */
const quickFunctions: ReadonlySet<string> = new Set(
  `abs acos acosh asin asinh atan atan2 atanh avg ceil ceiling changes char coalesce concat concat_ws cos cosh count
  cume_dist current_date current_time current_timestamp date datetime degrees dense_rank exp first_value floor format glob
  group_concat hex if ifnull iif julianday lag last_insert_rowid last_value lead length like likelihood likely ln log log10
  log2 lower max min mod nth_value ntile nullif octet_length percent_rank pi pow power printf quote radians random
  randomblob rank round row_number sign sin sinh sqlite_source_id sqlite_version sqrt strftime string_agg substr
  substring sum tan tanh time timediff total total_changes trunc typeof unicode unistr unixepoch unlikely upper zeroblob
  -> ->> json json_array json_array_length json_extract json_group_array json_group_object json_insert json_object
  json_quote json_remove json_replace json_set json_type json_valid jsonb jsonb_array jsonb_extract jsonb_group_array
  jsonb_group_object jsonb_insert jsonb_object jsonb_remove jsonb_replace jsonb_set`.split(/\s+/),
)

/** `name` is in lower case. */
export function isQuickFunction(name: string): boolean {
  return quickFunctions.has(name)
}

/** The errors that a statement might not get outside an attempt. */
const codesOfBounds: ReadonlySet<number> = new Set([resultCode.interrupt, resultCode.tooBig, resultCode.noMemory])

/** Nobody sees this error, so all attempts share one. */
export const needsThread: NeedsThread = new NeedsThread('the statement is too slow for the thread of the member')

interface AttemptOptions {
  /** The checks of the first statement. */
  readonly checksMax?: number
  /** See `ChangeInputs`. */
  readonly movesEarly?: boolean | undefined
}

/** Bounds the statements of one query or one transaction. */
export class Attempt implements Bounds {
  valueBytesMax: number = valueBytesMax.usual
  /** The time of LIKE and GLOB grows with the product of the lengths of the pattern and the text. */
  readonly patternBytesMax: number = 128
  /** The checks of the current statement. */
  checks = 0
  private readonly isRealTime: boolean
  private readonly firstChecksMax: number
  private readonly movesEarly: boolean
  private checksMax = 0
  private checksOfCall = 0
  private statements = 0
  private firstCheckAt = 0

  constructor(isRealTime: boolean, { checksMax = checksPerStatement, movesEarly = false }: AttemptOptions = {}) {
    this.isRealTime = isRealTime
    this.firstChecksMax = checksMax
    this.movesEarly = movesEarly
  }

  /** Called when the program has made another call in the same transaction. If that moves early, all count as one. */
  beginCall(): void {
    if (!this.movesEarly) this.checksOfCall = 0
  }

  /** If so, the current statement itself may be quick. */
  get isCallTooLong(): boolean {
    return this.checksOfCall > (this.movesEarly ? checksBeforeEarlyMove : checksPerCall)
  }

  /** Called before a statement is prepared. Throws `NeedsThread`. */
  beginStatement(sql: string, isPrepared: boolean): void {
    this.checksOfCall += this.checks + 1 + (isPrepared ? 0 : sql.length / charactersPerCheck)
    if (this.isCallTooLong || sql.length > cachedLengthMax) throw needsThread

    this.checks = 0
    this.checksMax = Math.min(this.firstChecksMax + checksPerRepetition * this.statements++, checksInLongTransaction)
  }

  /** Called once the statement is prepared. A check such as `trim(name) <> ''` is too common to need a thread always. */
  limitValues(usesSlowSchema: boolean): void {
    this.valueBytesMax = usesSlowSchema ? valueBytesMax.withSlowSchema : valueBytesMax.usual
  }

  readonly mustStop = (): boolean => {
    if (++this.checks > this.checksMax) return true
    if (!this.isRealTime) return false

    const now = performance.now()
    if (this.checks === 1) this.firstCheckAt = now
    return now - this.firstCheckAt > lateness.baseMs + lateness.msPerCheck * this.checksMax
  }

  /** Whether the statement may have failed only because it was an attempt. The stack of a thread is larger too. */
  isToBlameFor(error: unknown): boolean {
    if (!(error instanceof SqliteError)) return isStackOverflow(error)
    return codesOfBounds.has(codeOf(error)) || messageOf(error) === 'LIKE or GLOB pattern too complex'
  }
}

/** Keeps many queries that arrive together from blocking the member with their attempts. */
export class QueryAttempts {
  private readonly isRealTime: boolean
  /** The checks of the queries in this tick. */
  private checks = 0

  constructor(isRealTime: boolean) {
    this.isRealTime = isRealTime
  }

  run<Result>(query: (attempt: Attempt) => Result): Result {
    const attempt = new Attempt(this.isRealTime, { checksMax: this.checks < checksPerTick ? checksPerStatement : 2 })

    try {
      return query(attempt)
    } finally {
      // Even the smallest query gets a check now and then, because SQLite counts the instructions of all its runs.
      if (this.isRealTime && attempt.checks > 1) this.add(attempt.checks)
    }
  }

  private add(checks: number): void {
    if (this.checks === 0) setImmediate(() => (this.checks = 0))
    this.checks += checks
  }
}
