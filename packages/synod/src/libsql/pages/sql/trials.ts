/**
 * A _trial_ runs a [stepwise](stepwise.ts) query on the member's thread, and stops it once it has proved not to be short.
 * Most such queries return a few rows, and cost less than the messages to a thread.
 *
 * @module
 */
import { immediately } from '../../../platform/eventual.ts'
import type { SqlArguments, SqlResult } from '../../sql/contract.ts'
import { isTooLarge, resultTooLarge, sqliteValueBytesMax, type ResultLimit } from '../../sql/result-size.ts'
import type { SqlConnection } from './sql-connection.ts'
import type { Statement } from './statement.ts'

/** A trial's result may have this size, which allows 2,048 values at most. */
const trialBytesMax = 64 * 1024

/**
 * All trials in one tick of the event loop may take this long together. The size of a result does not show that its pages
 * came from a slow disk, or that thousands of other queries have arrived with it.
 */
const msPerTick = 10

export class Trials {
  private readonly isRealTime: boolean
  /** The time that the finished trials of this tick have taken. Undefined if there was none. */
  private spentMs: number | undefined
  /** When the current trial must end. */
  private deadline = Infinity

  /** In a simulation, only the size of a result ends its trial. */
  constructor(isRealTime: boolean) {
    this.isRealTime = isRealTime
  }

  /** Calls `work`, which may plan a query and `run` it. Returns undefined instead if this tick's time is used up. */
  ifTimeIsLeft<Result>(work: () => Result): Result | undefined {
    if (!this.isRealTime) return work()
    if (this.spentMs === undefined) setImmediate(() => (this.spentMs = undefined))

    const spentBefore = this.spentMs ?? 0
    if (spentBefore >= msPerTick) return undefined

    const start = performance.now()
    this.deadline = start + msPerTick - spentBefore
    try {
      return work()
    } finally {
      this.spentMs = spentBefore + performance.now() - start
    }
  }

  /** Returns undefined if the query was stopped. Throws if it fails for another reason than a size. */
  run(
    reader: SqlConnection,
    statement: Statement,
    values: SqlArguments,
    sessionLimit: ResultLimit | undefined,
  ): SqlResult | undefined {
    const limit: ResultLimit = {
      valueBytesMax: sessionLimit?.valueBytesMax ?? sqliteValueBytesMax,
      check: (size) => {
        const isLate = this.isRealTime && performance.now() > this.deadline
        if (isLate || size.bytes > trialBytesMax) throw resultTooLarge(trialBytesMax)
        sessionLimit?.check(size)
      },
    }

    // SQLite then refuses a huge value before it reads it. Preparing a statement and loading the schema may need larger ones.
    const limitValues = (): void => reader.db.limitValues(Math.min(trialBytesMax, limit.valueBytesMax))

    try {
      return immediately(reader.query(statement, values, limit, limitValues))
    } catch (error) {
      if (isTooLarge(error)) return undefined
      throw error
    } finally {
      reader.db.limitValues(limit.valueBytesMax)
    }
  }
}
