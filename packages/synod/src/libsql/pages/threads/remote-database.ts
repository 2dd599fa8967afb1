import { present } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import { ResultRefused, sqliteValueBytesMax, type ResultLimit, type ResultSize } from '../../sql/result-size.ts'
import { SqliteError, verdict } from '../engine/c-api.ts'
import type { Authorizer } from '../engine/connection.ts'
import type { CounterValues } from '../engine/counters.ts'
import type { WriteTicket, WrittenFrames } from '../frames/frame-writer.ts'
import type { Segment } from '../frames/segment.ts'
import type { Reading } from '../frames/view.ts'
import type { ConnectionState, Database, Execution, NativeStatement } from '../sql/database.ts'
import type { Adjustments, Availability, Closing, Columns, Interim, Operation, Request } from './messages.ts'
import type { Response, SentReading, Slice } from './messages.ts'
import type { Listener } from './worker-port.ts'

/** What a connection needs of its `SqlThread`. */
interface ThreadLink {
  readonly isAlive: boolean
  borrow(bytes: number): Availability
  toSend(reading: Reading): SentReading
  call(request: Request, listener: Listener): Response
  start(request: Request, listener: Listener, sql: string): Promise<Response>
  close(closing: Closing): void
}

/** Takes the slices of a result that is on its way from the thread. */
interface RowReceiver {
  /** Whether the result may have this size. */
  accepts(size: ResultSize): boolean
  add(rows: readonly SqlValue[][]): void
}

/** A connection on another thread. Whatever needs no response travels with its next request. */
export class RemoteDatabase implements Database {
  isTransaction = false
  isReading = false
  counters: CounterValues = { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n }
  hasUsedLocalTime = false
  private readonly thread: ThreadLink
  /** The connection's number on its thread. */
  private readonly connection: number
  private authorize: Authorizer = () => verdict.deny
  private segmentFor: ((frame: number) => Segment) | undefined
  private adjustments: Adjustments = {}
  /** The view among those. */
  private nextReading: Reading | undefined
  /** The last state that the thread has reported. */
  private reported: ConnectionState | undefined
  private valueBytesMax = sqliteValueBytesMax
  private isClosed = false
  private lastStatement = 0

  constructor(thread: ThreadLink, connection: number, reading: Reading) {
    this.thread = thread
    this.connection = connection
    this.nextReading = reading
    this.call({ type: 'open' })
  }

  get isOpen(): boolean {
    return !this.isClosed && this.thread.isAlive
  }

  // Adjustments

  setAuthorizer(authorize: Authorizer): void {
    this.authorize = authorize
  }

  setCounters({ lastInsertRowid, changes, totalChanges }: CounterValues): void {
    this.counters = { lastInsertRowid, changes, totalChanges }
    this.adjustments.counters = this.counters
  }

  get hasExactCounters(): boolean {
    const { reported } = this
    return reported?.hasExactCounters === true && reported.counters.changes === this.counters.changes
  }

  limitValues(bytesMax: number): void {
    if (bytesMax !== this.valueBytesMax) this.adjustments.valueBytesMax = bytesMax
    this.valueBytesMax = bytesMax
  }

  show(reading: Reading): void {
    this.nextReading = reading
    this.adjustments.ticket = undefined
  }

  beginWriting({ reading, ...ticket }: WriteTicket, segmentFor: (frame: number) => Segment): void {
    this.nextReading = reading
    this.adjustments.ticket = ticket
    this.segmentFor = segmentFor
    this.hasUsedLocalTime = false
  }

  // Requests

  finishWriting(): WrittenFrames | undefined {
    return this.call({ type: 'finishWriting' }) as WrittenFrames | undefined
  }

  exec(sql: string): void {
    this.call({ type: 'exec', sql })
  }

  rows(sql: string): SqlValue[][] {
    return this.call({ type: 'rows', sql }) as SqlValue[][]
  }

  prepare(sql: string): NativeStatement {
    const statement = ++this.lastStatement
    return this.statementOf(statement, sql, this.call({ type: 'prepare', statement, sql }) as Columns)
  }

  async prepareSlow(sql: string): Promise<NativeStatement> {
    const statement = ++this.lastStatement
    return this.statementOf(statement, sql, (await this.start({ type: 'prepare', statement, sql }, sql)) as Columns)
  }

  private statementOf(statement: number, sql: string, columns: Columns): NativeStatement {
    return {
      ...columns,
      run: (execution, limit) => this.run(statement, sql, execution, limit),
      close: () => this.thread.close({ closedConnection: this.connection, statement }),
    }
  }

  private async run(
    statement: number,
    sql: string,
    execution: Execution,
    limit: ResultLimit | undefined,
  ): Promise<SqlValue[][]> {
    const rows: SqlValue[][] = []
    let refusal: unknown

    const receiver: RowReceiver = {
      accepts: (size) => {
        try {
          limit?.check(size)
          return true
        } catch (error) {
          refusal = error
          return false
        }
      },
      add: (slice) => {
        for (const row of slice) rows.push(row)
      },
    }

    const operation: Operation = { type: 'run', statement, execution, isLimited: limit !== undefined }
    const last = (await this.start(operation, sql, receiver)) as Slice | undefined
    if (last === undefined || (last.rows.length > 0 && !receiver.accepts(last.size))) throw refusal

    receiver.add(last.rows)
    return rows
  }

  commit(): Promise<unknown> {
    const sql = 'COMMIT'
    return this.start({ type: 'rows', sql }, sql)
  }

  rollBack(): void {
    this.call({ type: 'rollBack' })
  }

  /** The rollback of an open transaction writes frames, so the member waits for that before another writer gets them. */
  close(): void {
    if (this.isTransaction) this.call({ type: 'close' })

    this.isClosed = true
    this.thread.close({ closedConnection: this.connection })
  }

  // The exchange with the thread

  private call(operation: Operation): unknown {
    // oxlint-disable-next-line no-useless-call -- This is the thread's own method.
    return this.valueOf(this.thread.call(this.requestOf(operation), (message) => this.answer(message)))
  }

  private async start(operation: Operation, sql: string, receiver?: RowReceiver): Promise<unknown> {
    const listener: Listener = (message) => this.answer(message, receiver)
    return this.valueOf(await this.thread.start(this.requestOf(operation), listener, sql))
  }

  private requestOf(operation: Operation): Request {
    const { connection, adjustments, nextReading } = this
    if (nextReading !== undefined) adjustments.reading = this.thread.toSend(nextReading)

    this.adjustments = {}
    this.nextReading = undefined
    return { connection, adjustments, operation }
  }

  private answer(message: Interim, receiver?: RowReceiver): unknown {
    switch (message.type) {
      case 'authorize':
        return message.actions.map((action) => this.authorize(...action)).at(-1)
      case 'offer':
        return receiver?.accepts(message.size)
      case 'rows':
        return receiver?.add(message.rows)
      case 'segment':
        return present(this.segmentFor, 'the connection has a ticket')(message.frame)
      case 'memory':
        return this.thread.borrow(message.bytes)
    }
  }

  private valueOf({ value, error, actions, state }: Response): unknown {
    for (const action of actions) this.authorize(...action)
    this.note(state)

    if (error === undefined) return value
    if (error.storageCode !== undefined) throw new StorageFailure(error.message, { code: error.storageCode })
    if (error.isResultRefused) throw new ResultRefused(error.message, error.errcode)
    throw new SqliteError(error.message, error.errcode)
  }

  private note(state: ConnectionState | undefined): void {
    this.reported = state
    this.isClosed ||= state === undefined
    this.isTransaction = state?.isTransaction === true
    this.isReading = state?.isReading === true
    this.counters = state?.counters ?? this.counters
    this.hasUsedLocalTime = state?.hasUsedLocalTime === true
  }
}
