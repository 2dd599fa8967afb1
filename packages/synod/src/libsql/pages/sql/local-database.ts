import { present } from '../../../core/assert.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import { checkNothingFollows } from '../../sql/one-statement.ts'
import { bytesPerValue, countRow, sqliteValueBytesMax } from '../../sql/result-size.ts'
import type { ResultLimit, ResultSize } from '../../sql/result-size.ts'
import type { Authorizer, Connection } from '../engine/connection.ts'
import type { CounterValues } from '../engine/counters.ts'
import type { Engine } from '../engine/engine.ts'
import type { PreparedStatement } from '../engine/prepared-statement.ts'
import { pageBytes } from '../file/page.ts'
import type { TemporarySpace } from '../file/temporary-space.ts'
import { FrameWriter, type WriteTicket, type WrittenFrames } from '../frames/frame-writer.ts'
import type { PageReader } from '../frames/page-reader.ts'
import type { Segment } from '../frames/segment.ts'
import type { Reading } from '../frames/view.ts'
import type { Bounds, Database, Execution, NativeStatement } from './database.ts'

/** SQLite's own limit on a pattern of LIKE or GLOB. */
const patternBytesMax = 50_000

/** Thrown to end a statement at its `cutOff`. */
const cutOffReached = new Error('the result has enough rows')

/** A statement on the thread of its connection. */
export interface LocalStatement extends NativeStatement {
  /** Like `run`, but passes on each row, with the size that the result has reached. */
  runEach(execution: Execution, takeRow: (row: SqlValue[], size: ResultSize) => void, bounds?: Bounds): void
}

/** A connection on the current thread. */
export class LocalDatabase implements Database {
  hasUsedLocalTime = false
  private readonly engine: Engine
  private readonly connection: Connection
  private readonly reader: PageReader
  private readonly space: TemporarySpace
  private readonly ownStatements = new Map<string, PreparedStatement>()
  private writer: FrameWriter | undefined
  private valueBytesMax = sqliteValueBytesMax

  constructor(engine: Engine, connection: Connection, reader: PageReader, space: TemporarySpace) {
    this.engine = engine
    this.connection = connection
    this.reader = reader
    this.space = space
  }

  get isOpen(): boolean {
    return this.connection.isOpen
  }

  get isTransaction(): boolean {
    return this.connection.isTransaction
  }

  get isReading(): boolean {
    return this.connection.isReading
  }

  // Settings and counters

  setAuthorizer(authorize: Authorizer): void {
    this.connection.setAuthorizer(authorize)
  }

  get counters(): CounterValues {
    return this.connection.counters.get()
  }

  get hasExactCounters(): boolean {
    return this.connection.counters.isExact
  }

  setCounters(counters: CounterValues): void {
    this.connection.counters.set(counters)
  }

  limitValues(bytesMax: number): void {
    if (bytesMax !== this.valueBytesMax) this.connection.limit('valueBytes', bytesMax)
    this.valueBytesMax = bytesMax
  }

  // Pages

  show(reading: Reading): void {
    this.connection.show(this.reader.pagesOf(reading))
  }

  beginWriting(ticket: WriteTicket, segmentFor: (frame: number) => Segment): void {
    this.writer = new FrameWriter(ticket, this.reader, (frame) => this.checkedSegment(segmentFor(frame), ticket))
    this.hasUsedLocalTime = false
    this.connection.show(this.writer)
  }

  /** Throws if the disk has no room for the segment. The check before a commit comes too late for an endless write. */
  private checkedSegment(segment: Segment, { firstFrame, reading }: WriteTicket): Segment {
    if (!this.reader.images.isSpilled(segment)) return segment

    // A deletion may add a few pages too, as in a full-text index.
    const addedPages = present(this.writer, 'the connection has a ticket').pageCount - reading.view.pageCount
    const writtenFrames = Math.max(0, segment.before + 1 - firstFrame)

    this.space.check({
      heldBytes: writtenFrames * pageBytes,
      moreBytes: segment.length * pageBytes,
      mayUseReserve: addedPages < segment.length,
    })
    return segment
  }

  finishWriting(): WrittenFrames | undefined {
    const writer = present(this.writer, 'the connection has a ticket')
    this.writer = undefined
    return writer.finish()
  }

  // Statements

  exec(sql: string): void {
    this.connection.exec(sql)
  }

  rows(sql: string): SqlValue[][] {
    const statement = this.ownStatements.get(sql) ?? this.connection.prepare(sql)
    this.ownStatements.set(sql, statement)

    const rows: SqlValue[][] = []
    statement.run([], (row) => rows.push(row))
    return rows
  }

  prepare(sql: string): LocalStatement {
    const statement = this.connection.prepare(sql)
    try {
      checkNothingFollows(statement.rest, 0)
    } catch (error) {
      statement.close()
      throw error
    }

    const runEach: LocalStatement['runEach'] = (execution, takeRow, bounds) =>
      this.within(bounds, () => this.execute(statement, execution, takeRow))

    const run = (execution: Execution, limit: ResultLimit | undefined, bounds?: Bounds): SqlValue[][] => {
      const rows: SqlValue[][] = []
      const addRow = (row: SqlValue[], size: ResultSize): void => {
        limit?.check(size)
        rows.push(row)
      }
      runEach(execution, addRow, bounds)
      return rows
    }

    const { columns, columnTypes } = statement
    return { columns, columnTypes, run, runEach, close: () => statement.close() }
  }

  private within(bounds: Bounds | undefined, work: () => void): void {
    const { engine, connection } = this
    if (bounds === undefined) return work()

    connection.limit('valueBytes', Math.min(bounds.valueBytesMax, this.valueBytesMax))
    connection.limit('patternBytes', bounds.patternBytesMax)
    engine.stopWhen(bounds.mustStop)
    try {
      work()
    } finally {
      engine.stopWhen(undefined)
      if (this.isOpen) {
        connection.limit('valueBytes', this.valueBytesMax)
        connection.limit('patternBytes', patternBytesMax)
      }
    }
  }

  private execute(
    statement: PreparedStatement,
    { values, setsChanges, inputs, cutOff }: Execution,
    takeRow: (row: SqlValue[], size: ResultSize) => void,
  ): void {
    const { engine } = this
    const { localTimeCalls } = engine
    const size = { bytes: 0, blobs: 0 }
    let rowCount = 0

    const countAndTake = (row: SqlValue[]): void => {
      countRow(size, row)
      takeRow(row, size)
      if (cutOff === undefined) return

      const length = size.bytes - ++rowCount * row.length * bytesPerValue
      if (rowCount > cutOff.rows || length > cutOff.length) throw cutOffReached
    }

    // All connections of the engine share its clock and its generator, so the inputs last for this statement only.
    if (inputs !== undefined) engine.useInputs({ now: inputs.now, seed: () => inputs.seed })
    try {
      statement.run(values, countAndTake)
    } catch (error) {
      if (error !== cutOffReached) throw error
    } finally {
      this.hasUsedLocalTime ||= engine.localTimeCalls !== localTimeCalls
      if (this.isOpen) this.connection.counters.noteStatement(setsChanges)
      if (this.isOpen && inputs !== undefined) engine.useInputs(undefined)
    }
  }

  prepareSlow(sql: string): NativeStatement {
    return this.prepare(sql)
  }

  commit(): unknown {
    return this.rows('COMMIT')
  }

  rollBack(): void {
    this.connection.rollBack()
  }

  close(): void {
    this.connection.close()
  }
}
