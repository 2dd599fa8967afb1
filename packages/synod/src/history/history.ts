import { printable, recognizeInAllCopies } from '../core/index.ts'

/**
 * The operations that clients performed, with their times and outcomes. Each client has at most one operation in
 * flight. `Operation` and `Result` are plain JSON values that the model defines.
 */
export interface History<Operation = unknown, Result = unknown> {
  /** The name of the model to check against, either built in or your own. */
  readonly model: string
  /** The state before the first event. Default: the model's initial state. */
  readonly initial?: unknown
  /** Distinguishes several histories of one file. */
  readonly name?: string
  /**
   * The events in recording order. Their times determine the real-time order; the array order matters only within one
   * client.
   */
  readonly events: readonly HistoryEvent<Operation, Result>[]
}

/** One event of a history. `time` is in milliseconds from any origin. Events with the same time are concurrent. */
export type HistoryEvent<Operation = unknown, Result = unknown> =
  | Invoked<Operation>
  | Answered<Result>
  | NotAnswered
  | Observed

/** The event in which a client starts an operation. */
export interface Invoked<Operation = unknown> {
  readonly type: 'invoke'
  readonly time: number
  readonly client: string
  readonly operation: Operation
}

/** The event in which an operation succeeds. It took effect between its invocation and this time. */
export interface Answered<Result = unknown> {
  readonly type: 'ok'
  readonly time: number
  readonly client: string
  readonly result: Result
}

/**
 * The event in which an operation fails. A `rejected` operation did not take effect and never will. An `unknown` one
 * may have taken effect, or may do so at any later time.
 */
export interface NotAnswered {
  readonly type: 'rejected' | 'unknown'
  readonly time: number
  readonly client: string
  readonly reason: string
}

/** An observation that is not a client operation: the changes that created one revision of the store. */
export interface Observed {
  readonly type: 'observed'
  readonly time: number
  readonly revision: number
  readonly changes: readonly Change[]
}

/** A change to one key, as reported by a watch or by a member's log. */
export type Change =
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'delete'; readonly key: string }

/**
 * Thrown for an invalid history, such as an unreadable line or a response without a call. The message gives the
 * position.
 */
export class MalformedHistory extends Error {
  static {
    recognizeInAllCopies(this, 'MalformedHistory')
  }

  override readonly name = 'MalformedHistory'

  constructor(message: string) {
    super(printable(message))
  }
}
