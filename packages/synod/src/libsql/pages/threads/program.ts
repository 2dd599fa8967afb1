import { present } from '../../../core/assert.ts'
import { messageOf } from '../../../core/realms.ts'
import { StorageFailure } from '../../../machine/contract/storage.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import { codeOf } from '../../../sqlite/node-sqlite.ts'
import { free } from '../../sql/free.ts'
import { resultOutOfMemory, ResultRefused, type ResultSize } from '../../sql/result-size.ts'
import { verdict } from '../engine/c-api.ts'
import type { Engine } from '../engine/engine.ts'
import type { Segment } from '../frames/segment.ts'
import type { Reading } from '../frames/view.ts'
import type { ConnectionState, Execution } from '../sql/database.ts'
import type { LocalDatabase, LocalStatement } from '../sql/local-database.ts'
import { LocalEngine } from '../sql/local-engine.ts'
import { ownBytes } from '../sql/statement-memory.ts'
import type { Action, Availability, Closing, Columns, Interim, Operation, Question } from './messages.ts'
import type { Request, Response, SentError, Slice, ThreadData } from './messages.ts'

/** How a thread reaches its member during a request. */
export interface MemberLink {
  /** Blocks until the member has answered. */
  ask(question: Question): unknown
  /** The buffers move to the member. */
  tell(message: Interim, buffers: ArrayBuffer[]): void
}

interface OpenConnection {
  readonly db: LocalDatabase
  readonly statements: Map<number, LocalStatement>
}

/** Receiving a message blocks the member, so one has about this many bytes of rows at most. */
const sliceBytes = 2 ** 18
const smallBlobBytes = 1024
/** V8 lets about 130 MiB of large values pile up in each thread before it collects them, and an idle one never does. */
const garbageBytesMax = 32 * 2 ** 20
/** For the same reason, the thread asks about any action once it has this many to report. */
const actionsMax = 1000
/** The memory that each row and each blob of a result take, besides their `ResultSize`. */
const bytesPerObject = 200
/** A request waits this often, and this long each time, for other threads to end and give back their memory. */
const memoryWait = { timesMax: 300, ms: 10 }

/** Thrown to end a statement whose rows the member does not want. */
const rowsRefused = new Error('the member has refused the rows')

/** What a thread that runs SQL does with its requests. main.ts runs it on a worker, and a simulation in its own time. */
export class ThreadProgram {
  private readonly data: ThreadData
  private readonly member: MemberLink
  private readonly local: LocalEngine
  private readonly engine: Engine
  private readonly connections = new Map<number, OpenConnection>()
  private lastReading: Reading | undefined
  /** The actions of the current request. Undefined for Synod's own SQL, which may do anything. */
  private actions: Action[] | undefined
  /** The member answers questions only during a request. */
  private hasRequest = false
  /** How often the current request has waited for memory. */
  private memoryWaits = 0
  /** How much the member has lent of the memory that all threads share. */
  private borrowedBytes = 0
  /** The memory of the rows that the running statement has kept so far. */
  private keptRowBytes = 0
  /** The size of all large arguments and texts that the thread has had. */
  private garbageBytes = 0

  constructor(data: ThreadData, member: MemberLink) {
    this.data = data
    this.member = member
    const limits = { mayUseMemory: (bytes: number) => this.mayUseMemory(bytes), keepsReserve: data.keepsReserve }
    this.local = new LocalEngine(data.module, data.places, limits)
    this.engine = this.local.current
  }

  handle(request: Request): Response {
    const { type } = request.operation
    this.actions = type === 'prepare' || type === 'run' ? [] : undefined

    let outcome: Pick<Response, 'value' | 'error'>
    this.hasRequest = true
    this.memoryWaits = 0
    try {
      outcome = { value: this.perform(this.adjusted(request), request.operation) }
    } catch (error) {
      outcome = { error: sentErrorOf(error) }
    }
    this.hasRequest = false

    const db = this.connections.get(request.connection)?.db
    const state = db?.isOpen === true ? stateOf(db) : undefined
    const health = { isSound: this.engine.isSound, hasMuchGarbage: this.garbageBytes > garbageBytesMax }
    return { type: 'response', ...outcome, actions: this.actions ?? [], state, ...health }
  }

  private noteGarbage(values: readonly SqlValue[]): void {
    for (const value of values) {
      const length = typeof value === 'string' || isBlob(value) ? value.length : 0
      if (length > sliceBytes) this.garbageBytes += length
    }
  }

  private mayUseMemory(engineBytes: number): boolean {
    const bytes = engineBytes + this.keptRowBytes - ownBytes
    if (bytes <= this.borrowedBytes) return true

    const isLent = this.hasRequest && this.borrow(bytes)
    if (isLent) this.borrowedBytes = bytes
    return isLent
  }

  private borrow(bytes: number): boolean {
    for (;;) {
      const availability = this.member.ask({ type: 'memory', bytes }) as Availability
      if (availability !== 'soon' || ++this.memoryWaits > memoryWait.timesMax) return availability === 'now'

      // A statement that must stop does not wait.
      Atomics.wait(this.data.mustStop, 0, 0, memoryWait.ms)
    }
  }

  /** Returns the request's connection, with its adjustments. */
  private adjusted({ connection: number, adjustments, operation }: Request): OpenConnection {
    const { reading: sent, ticket, counters, valueBytesMax } = adjustments
    const reading = sent && ({ ...this.lastReading, ...sent } as Reading)
    this.lastReading = reading ?? this.lastReading

    if (operation.type === 'open') this.open(number, present(reading, 'a new connection has a view'))
    const connection = present(this.connections.get(number), 'the connection is open')
    const { db } = connection

    const segmentFor = (frame: number): Segment => this.member.ask({ type: 'segment', frame }) as Segment
    if (reading !== undefined && ticket !== undefined) db.beginWriting({ ...ticket, reading }, segmentFor)
    else if (reading !== undefined) db.show(reading)

    if (counters !== undefined) db.setCounters(counters)
    if (valueBytesMax !== undefined) db.limitValues(valueBytesMax)
    return connection
  }

  private open(number: number, reading: Reading): void {
    const db = this.local.connect(reading)
    db.setAuthorizer((...action) => this.authorize(action))
    this.connections.set(number, { db, statements: new Map() })
  }

  private authorize(action: Action): number {
    const { actions } = this
    if (actions === undefined) return verdict.allow

    actions.push(action)
    if (!this.data.refusableActions.includes(action[0]) && actions.length < actionsMax) return verdict.allow
    return this.member.ask({ type: 'authorize', actions: actions.splice(0) }) as number
  }

  private perform({ db, statements }: OpenConnection, operation: Operation): unknown {
    switch (operation.type) {
      case 'open':
        return undefined
      case 'rollBack':
        return db.rollBack()
      case 'close':
        return db.close()
      case 'exec':
        return db.exec(operation.sql)
      case 'rows':
        return db.rows(operation.sql)
      case 'finishWriting':
        return db.finishWriting()
      case 'prepare': {
        const statement = db.prepare(operation.sql)
        statements.set(operation.statement, statement)
        return { columns: statement.columns, columnTypes: statement.columnTypes } satisfies Columns
      }
      case 'run': {
        const statement = present(statements.get(operation.statement), 'the statement is prepared')
        return this.run(statement, operation.execution, operation.isLimited)
      }
    }
  }

  /** Sends all slices but the last, which it returns. Returns undefined if the member has refused one. */
  private run(statement: LocalStatement, execution: Execution, isLimited: boolean): Slice | undefined {
    const { engine, data } = this
    const slices: Slice[] = []
    let last: Slice = { rows: [], size: { bytes: 0, blobs: 0 } }
    let slicedBytes = 0
    let rowCount = 0

    const keep = (slice: Slice): void => {
      slices.push(slice)
      this.keptRowBytes = slice.size.bytes + (rowCount + slice.size.blobs) * bytesPerObject
      if (!this.mayUseMemory(engine.memoryBytes)) throw resultOutOfMemory()
    }

    const takeRow = (row: SqlValue[], size: ResultSize): void => {
      rowCount++
      last.rows.push(row)
      Object.assign(last.size, size)
      if (size.bytes - slicedBytes < sliceBytes) return

      // Without a limit, a result that has no end must use up this thread's memory, and not the member's.
      if (isLimited) this.send(last, true)
      else keep(last)

      slicedBytes = size.bytes
      last = { rows: [], size: { ...size } }
    }

    this.noteGarbage(execution.values)
    engine.stopWhen(() => Atomics.load(data.mustStop, 0) === 1)
    try {
      statement.runEach(execution, takeRow)
      for (const slice of slices) this.send(slice, false)
      return last
    } catch (error) {
      if (error === rowsRefused) return undefined
      throw error
    } finally {
      engine.stopWhen(undefined)
      this.keptRowBytes = 0
    }
  }

  private send({ rows, size }: Slice, mayShareBuffers: boolean): void {
    // A large blob would stay in this thread's memory until its next garbage collection, unless it is moved or freed.
    const lastRow = rows.at(-1) ?? []
    const largeBlobs = lastRow.filter((value) => isBlob(value) && value.length > sliceBytes) as Uint8Array[]
    const buffers = largeBlobs.map(({ buffer }) => buffer as ArrayBuffer)
    this.noteGarbage(lastRow.filter((value) => !isBlob(value)))

    if (this.member.ask({ type: 'offer', size }) !== true) {
      for (const blob of largeBlobs) free(blob)
      throw rowsRefused
    }
    this.member.tell({ type: 'rows', rows: mayShareBuffers && size.blobs > 0 ? withBlobsPacked(rows) : rows }, buffers)
  }

  close({ closedConnection, statement }: Closing): void {
    const connection = this.connections.get(closedConnection)

    if (statement === undefined) {
      this.connections.delete(closedConnection)
      connection?.db.close()
    } else {
      connection?.statements.get(statement)?.close()
      connection?.statements.delete(statement)
    }
  }

  /** Deletes the temporary files. The end of a worker does that by itself. */
  end(): void {
    this.local.close()
  }
}

function stateOf(db: LocalDatabase): ConnectionState {
  const { isTransaction, isReading, counters, hasExactCounters, hasUsedLocalTime } = db
  return { isTransaction, isReading, counters, hasExactCounters, hasUsedLocalTime }
}

function sentErrorOf(error: unknown): SentError {
  const sent = { message: messageOf(error), errcode: codeOf(error), isResultRefused: error instanceof ResultRefused }
  return error instanceof StorageFailure ? { ...sent, storageCode: error.code } : sent
}

function isBlob(value: SqlValue): value is Uint8Array {
  return ArrayBuffer.isView(value)
}

/** A buffer for each small blob would take ten times its size in the member, and the allocator would keep that. */
function withBlobsPacked(rows: readonly SqlValue[][]): SqlValue[][] {
  const isSmallBlob = (value: SqlValue): value is Uint8Array => isBlob(value) && value.length <= smallBlobBytes
  const blobs = rows.flatMap((row) => row.filter(isSmallBlob))
  const packed = new Uint8Array(blobs.reduce((sum, { length }) => sum + length, 0))

  let end = 0
  const pack = (blob: Uint8Array): Uint8Array => {
    packed.set(blob, end)
    return packed.subarray(end, (end += blob.length))
  }
  return rows.map((row) => row.map((value) => (isSmallBlob(value) ? pack(value) : value)))
}
