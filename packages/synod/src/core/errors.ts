import { recognizeInAllCopies } from './copies.ts'
import type { ChangeRefused } from './contract.ts'

/**
 * The base class of the two errors with which an operation can fail:
 *
 * - `Rejected`: the operation was not applied, and never will be.
 * - `Unknown`: the operation may have been applied, or may still be.
 *
 * `synod` and `synod/client` export the same two classes.
 */
export class SynodError<Detail extends { readonly code: string }> extends Error {
  static {
    recognizeInAllCopies(this, 'SynodError')
  }

  /** The machine-readable reason. Check `detail.code` instead of parsing the message. */
  readonly detail: Detail

  constructor(message: string, detail: Detail, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
    this.detail = detail
  }
}

/** Why an operation was rejected. */
export type RejectedDetail =
  | { readonly code: 'no-leader' }
  /**
   * `limit` is set if the operation was dropped from a member's queue: `deadline` if it could not complete before its
   * caller's deadline, and `queue` if it had waited for as long as the member allows.
   */
  | { readonly code: 'overloaded'; readonly limit?: 'deadline' | 'queue' }
  /** The operation is too large for a peer message. */
  | { readonly code: 'too-large' }
  /** The command took longer than `commandTimeLimit`, and its writes were discarded. */
  | { readonly code: 'too-slow' }
  /** Another member has changed what a transaction of `synod/libsql` had read. */
  | { readonly code: 'conflict' }
  | { readonly code: 'no-space' }
  /** The member has lost data, and its peers have not repaired it yet. */
  | { readonly code: 'repairing' }
  /** The member is shutting down. */
  | { readonly code: 'stopping' }
  /** The engine refused a membership change. The error message gives the details. */
  | { readonly code: Exclude<ChangeRefused['code'], 'not-leader'> }
  /** The maximum number of learners are already waiting for promotion. */
  | { readonly code: 'too-many-learners' }
  /** The change would replace the ID that identifies a member's data directory. */
  | { readonly code: 'lost-disk' }
  /** The member's address or metadata is invalid, or a member's release cannot read the command. */
  | { readonly code: 'malformed' }
  /**
   * The application's command or query threw an error. `errorCode` is that error's `code`, and `data` is its `data`.
   * The `cause` of the `Rejected` also has the error's name and message.
   */
  | { readonly code: 'thrown'; readonly errorCode?: string | number; readonly data?: unknown }
  /** The application's state machine has no command or query with this name that the caller may use. */
  | { readonly code: 'undeclared' }
  /**
   * An upgrade is not complete. Either the command needs a version of the state machine to which the cluster has not
   * switched yet, or the leader does not have the command's code.
   */
  | { readonly code: 'version-pending' }
  /** The input does not match its schema. `issues` lists up to 100 problems, each with its place in the input. */
  | {
      readonly code: 'invalid'
      readonly issues: readonly { readonly message: string; readonly path: readonly (string | number)[] }[]
    }
  /** The idempotency key was used for another command, or no more keys can be kept until some expire. */
  | { readonly code: 'key-reused' | 'too-many-keys' }
  /** The cluster no longer knows whether an earlier attempt of a client's call was applied. `connect` handles this. */
  | { readonly code: 'expired' }
  /**
   * The events after a subscription's position are no longer kept, or the position is not in this cluster's history.
   */
  | { readonly code: 'position-expired' | 'position-unknown' }
  /** The caller's `AbortSignal` was aborted before the operation was sent. */
  | { readonly code: 'aborted' }
  /** A client of `connect` could not reach any member. The message has the reason for each address. */
  | { readonly code: 'unreachable' }
  /** A client of `connect` has wrong addresses or credentials, or may not make this call. Retrying does not help. */
  | { readonly code: 'denied' }
  /** The engine does not support this membership change. */
  | { readonly code: 'fixed-members' }
  /** An RPC of `synod/client` failed. The error's own `code` is the gRPC status code. */
  | { readonly code: 'rpc' }

/** The gRPC status code `FAILED_PRECONDITION`. */
const failedPrecondition = 9

/** The operation was not applied and never will be, so it is safe to repeat. */
export class Rejected extends SynodError<RejectedDetail> {
  static {
    recognizeInAllCopies(this, 'Rejected')
  }

  override readonly name = 'Rejected'
  /**
   * The gRPC status code of a failed RPC, such as 7 if permission was denied, or 14 if no member responded. It is 9
   * (`FAILED_PRECONDITION`) if `detail.code` is not `rpc`.
   */
  readonly code: number

  /**
   * There are two forms: `new Rejected(message, detail, cause)`, and for a failed RPC
   * `new Rejected(message, statusCode, { cause })`.
   */
  constructor(message: string, why: RejectedDetail | number, cause?: unknown) {
    if (typeof why === 'number') {
      const options = cause as ErrorOptions | undefined
      super(message, { code: 'rpc' }, options?.cause)
      this.code = why
    } else {
      super(message, why, cause)
      this.code = failedPrecondition
    }
  }
}

/** Why the outcome of an operation is unknown. */
export type UnknownDetail =
  | { readonly code: 'timeout' }
  | { readonly code: 'stopping' }
  /** The caller's `AbortSignal` was aborted while the operation was in flight. */
  | { readonly code: 'aborted' }
  /** A client of `connect` lost its connection, and could not learn the outcome through another one. */
  | { readonly code: 'disconnected' }
  /**
   * Two leaders in turn failed while they had the command. The command itself may have blocked or crashed them, so it
   * is not sent to a third.
   */
  | { readonly code: 'abandoned' }
  /** The command took longer than `commandTimeLimit` on one leader, and another leader has had it too. */
  | { readonly code: 'too-slow' }
  /** The cluster no longer remembers the operation's result. */
  | { readonly code: 'forgotten' }
  /** An RPC of `synod/client` failed after the request may have been sent. */
  | { readonly code: 'rpc' }

/** The operation may have been applied, or may still be. Read the state before you repeat it. */
export class Unknown extends SynodError<UnknownDetail> {
  static {
    recognizeInAllCopies(this, 'Unknown')
  }

  override readonly name = 'Unknown'

  /**
   * There are two forms: `new Unknown(message, detail, cause)`, and for a failed RPC `new Unknown(message, { cause })`.
   */
  constructor(message = '', why: UnknownDetail | ErrorOptions = {}, cause?: unknown) {
    const isDetail = 'code' in why
    super(message, isDetail ? why : { code: 'rpc' }, isDetail ? cause : why.cause)
  }
}

/** The error of an operation that did not return a result. */
export type Failure = Rejected | Unknown
