/**
 * What the member exchanges with a thread that runs SQL. The thread decides nothing: the rules for statements stay with
 * the member.
 *
 * @module
 */
import type { StorageFailure } from '../../../machine/index.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import type { ResultSize } from '../../sql/result-size.ts'
import type { Authorizer } from '../engine/connection.ts'
import type { CounterValues } from '../engine/counters.ts'
import type { WasmModule } from '../engine/web-assembly.ts'
import type { PagePlaces } from '../file/database-file.ts'
import type { WriteTicket } from '../frames/frame-writer.ts'
import type { Reading } from '../frames/view.ts'
import type { ConnectionState, Execution } from '../sql/database.ts'

export interface ThreadData {
  readonly module: WasmModule
  readonly places: PagePlaces
  /** Its only element is in shared memory. While that is 1, the running statement stops. */
  readonly mustStop: Int32Array
  /** The actions for which the thread asks the member's authorizer. It allows all others, and reports them afterward. */
  readonly refusableActions: readonly number[]
  /** See `LocalEngine`. */
  readonly keepsReserve: boolean
}

/** To send the shared arrays of a view is slow, so they are left out if they are those of the last one that was sent. */
export type SentReading = Reading | Pick<Reading, 'view'>

/** The changes to a connection that have waited for its next request. */
export interface Adjustments {
  reading?: SentReading
  /** If it is given, the connection writes to that view. */
  ticket?: Omit<WriteTicket, 'reading'> | undefined
  counters?: CounterValues
  valueBytesMax?: number
}

export type Operation =
  | { readonly type: 'open' | 'rollBack' | 'close' }
  | { readonly type: 'exec' | 'rows'; readonly sql: string }
  /** The thread keeps the statement under this number until it gets `finalize`. The response has its `Columns`. */
  | { readonly type: 'prepare'; readonly statement: number; readonly sql: string }
  /** The response has the last `Slice`, or no value if the member has refused the rows. */
  | { readonly type: 'run'; readonly statement: number; readonly execution: Execution; readonly isLimited: boolean }
  | { readonly type: 'finishWriting' }

export interface Request {
  /** The member chooses this number. */
  readonly connection: number
  readonly adjustments: Adjustments
  readonly operation: Operation
}

/** It closes a statement, or without one the connection. It gets no response, and may be sent at any time. */
export interface Closing {
  readonly closedConnection: number
  readonly statement?: number
}

export interface Columns {
  readonly columns: readonly string[]
  readonly columnTypes: readonly string[]
}

/** Consecutive rows of a result. */
export interface Slice {
  readonly rows: SqlValue[][]
  /** The size of the result up to their end. */
  readonly size: ResultSize
}

export type Action = Parameters<Authorizer>

/** The thread waits for the member's answer to each of these. */
export type Question =
  /** The answer is the verdict on the last action. The thread has allowed the earlier ones by itself. */
  | { readonly type: 'authorize'; readonly actions: readonly Action[] }
  /** The answer says whether the member takes the next slice. */
  | { readonly type: 'offer'; readonly size: ResultSize }
  /** The answer is the result of `Frames.segmentFor`. */
  | { readonly type: 'segment'; readonly frame: number }
  /** The thread wants this much of the memory that all threads share. The answer is an `Availability`. */
  | { readonly type: 'memory'; readonly bytes: number }

/** With `now`, the thread has the memory. With `soon`, it should ask again, because other threads are about to end. */
export type Availability = 'now' | 'soon' | 'no'

/** What the thread may send before its response. */
export type Interim = Question | { readonly type: 'rows'; readonly rows: SqlValue[][] }

export interface SentError {
  readonly message: string
  /** SQLite's result code, or 0. */
  readonly errcode: number
  /** Whether it was a `ResultRefused`. */
  readonly isResultRefused: boolean
  /** Only for a `StorageFailure`. */
  readonly storageCode?: StorageFailure['code']
}

export interface Response {
  readonly type: 'response'
  readonly value?: unknown
  readonly error?: SentError
  /** The actions that the thread has allowed since its last question. */
  readonly actions: readonly Action[]
  /** Undefined if the connection is not open. */
  readonly state: ConnectionState | undefined
  /** False if SQLite has become unusable on the thread, and has closed all connections. */
  readonly isSound: boolean
  /** Whether only the end of the thread would soon free the memory of its large values. */
  readonly hasMuchGarbage: boolean
}
