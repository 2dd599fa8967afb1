/**
 * What a client remembers about its calls. If a member fails, the client's `Dispatcher` sends a call again, perhaps to
 * another member. Each such sending is an _attempt_.
 *
 * @module
 */
import { Rejected, Unknown, type Failure } from '../../../core/index.ts'
import type { Link } from './link.ts'
import type { CommandRequest, Request } from '../messages.ts'

/** What a call asks for: a request without the numbers that are filled in for each attempt. */
export type Intent = Extract<Request, { type: 'position' | 'query' }> | Pick<CommandRequest, 'type' | 'name' | 'key'>

/** An attempt whose member has fallen silent. Its connection stays open, because the member may only be busy. */
interface OverdueAttempt {
  readonly link: Link
  readonly id: number
}

/** One call of a client, through all of its attempts. */
export interface Call {
  readonly intent: Intent
  /** The encoded input. */
  readonly input: string
  /** The deadline, by `performance.now()`. */
  readonly until: number
  readonly resolve: (result: unknown) => void
  readonly reject: (failure: Failure) => void
  /** A command gets its number when it is first sent, and keeps it for all attempts. Until then, it is 0. */
  sequence: number
  /**
   * A count of applied commands. With 500, for example, this command is certainly not among the cluster's first 500.
   *
   * Members eventually forget a client. A member that has no record of the client needs this count to tell whether it
   * may have applied the command before it forgot the client.
   */
  since: number
  /** The connection of the attempt in flight, if there is one. */
  link: Link | undefined
  /** The ID of that attempt on its connection. */
  id: number
  /** The earlier attempts that may still get a response. */
  overdue: readonly OverdueAttempt[]
  /** How many attempts have lost their connection before they got a response. */
  losses: number
  /**
   * The leaders whose connection was lost while they may have been running this command. With `execution: 'leader'`, a
   * command runs before it is in the log, so it may be what has crashed them.
   */
  lostLeaders: readonly string[]
  /** Whether an earlier attempt may have been applied, or may still be. */
  isInDoubt: boolean
  lastFailure: Failure | undefined
  /** Removes the listener from the caller's signal. */
  stopListening: (() => void) | undefined
}

/** Shared empty arrays, so that a new call need not allocate its own. */
const noAttempts: Call['overdue'] = []
const noLeaders: Call['lostLeaders'] = []

/** Returns a call that has had no attempt yet. */
export function newCall(
  intent: Intent,
  input: string,
  until: number,
  resolve: Call['resolve'],
  reject: Call['reject'],
): Call {
  return {
    intent,
    input,
    until,
    resolve,
    reject,
    sequence: 0,
    since: 0,
    link: undefined,
    id: 0,
    overdue: noAttempts,
    losses: 0,
    lostLeaders: noLeaders,
    isInDoubt: false,
    lastFailure: undefined,
    stopListening: undefined,
  }
}

/**
 * The rejections that the members record as the command's outcome. Every attempt gets the recorded outcome, so such a
 * rejection proves that no attempt was applied. Any other rejection, such as `overloaded`, proves that only for the
 * attempt that received it.
 */
const recordedCodes = new Set(['thrown', 'key-reused', 'too-many-keys'])

/**
 * When `finalFailure` replaces a failure with `Unknown`, this maps the failure's code to the code of the `Unknown`. A
 * code that is not listed becomes `disconnected`.
 */
const unknownCodes: Readonly<Record<string, Unknown['detail']['code']>> = {
  aborted: 'aborted',
  abandoned: 'abandoned',
  'too-slow': 'too-slow',
  stopping: 'stopping',
  expired: 'forgotten',
  'no-leader': 'timeout',
  overloaded: 'timeout',
  timeout: 'timeout',
}

/**
 * Returns the error for the caller of a call that ends with this failure. A rejection of the last attempt becomes
 * `Unknown` if another attempt of the command may have been applied.
 */
export function finalFailure(call: Call, failure: Failure): Failure {
  const { message, detail, cause } = failure

  // A read changes nothing, so its outcome is never unknown.
  if (call.intent.type !== 'command')
    return failure instanceof Rejected ? failure : new Rejected(message, { code: 'unreachable' })

  // Either an earlier attempt is in doubt, or the call ends while an attempt is still in flight (`link` is set).
  const mayBeApplied = call.isInDoubt || call.link !== undefined
  if (!mayBeApplied) return failure

  // A `forgotten` failure is already `Unknown`, and a recorded rejection is certain.
  if (detail.code === 'forgotten' || recordedCodes.has(detail.code)) return failure

  const code = unknownCodes[detail.code] ?? 'disconnected'
  return new Unknown(`the command may have been applied, or may still be: ${message}`, { code }, cause)
}
