import { present, Rejected, Unknown, type Term } from '../../core/index.ts'
import type { CommandOperation } from '../../machine/index.ts'
import { largeCommandBytes } from '../calls/command-size.ts'
import type { SentCommand } from './execution.ts'

// What the `Forwarder` remembers about a command that it sends to the leader, and the errors with which it may end the
// call. Each sending of the command is an _attempt_. A leader is _lost_ if it was replaced without refusing the call.

/** The number of the message that carried an attempt. A refusal repeats it, to say which attempt is meant. */
export type AttemptNumber = number

/** A command of this member that has no outcome yet. */
export interface Call {
  readonly command: CommandOperation
  /** Has the command's deadline, and receives its outcome. */
  readonly sent: SentCommand
  /** The attempts that were not refused, oldest first, each with the term of its leader. Any of them may be applied. */
  attempts: { readonly number: AttemptNumber; readonly term: Term; readonly sentAt: number }[]
  /** The term of the first attempt, even if that was refused. */
  firstTerm: Term | undefined
  /** When to send the call again, if it has no outcome by then and the leader is the same. */
  resendAt: number
  /** When to give up. It is Infinity until too many leaders have been lost while they had the call. */
  abandonAt: number
  /** Whether the call is queued to be sent. */
  isInOutbox: boolean
  /** Why the last attempt was refused. */
  refusal: Rejected | undefined
}

/** A large command takes long to arrive. Each this many bytes delay its resend by half an election timeout. */
const bytesPerHalfTimeout = 256 * 1024

/**
 * Returns how many half election timeouts to wait for a response to the call's next attempt. The first pause is one. It
 * doubles with each attempt, so that a leader that is merely busy gets few copies.
 */
export function halfTimeoutsUntilResend({ attempts, command }: Call): number {
  return 2 ** attempts.length + Math.floor(command.text.length / bytesPerHalfTimeout)
}

/** Counts the leaders before `term` that have had the call, and have not refused it. */
export function lostLeaders({ attempts }: Call, term: Term): number {
  const earlierTerms = attempts.map((attempt) => attempt.term).filter((earlier) => earlier < term)
  return new Set(earlierTerms).size
}

/** Returns when the oldest attempt that may still be applied was sent. */
export function oldestAttemptAt({ attempts }: Call): number {
  return present(attempts[0], 'the call has an attempt').sentAt
}

/** Whether a leader before the one of `term` may have had the call. Its command may be why that leader is gone. */
export function isSuspect({ sent, firstTerm }: Call, term: Term): boolean {
  return sent.isRetry || (firstTerm !== undefined && firstTerm < term)
}

/** Returns how many milliseconds the caller still waits, as a safe non-negative integer that a message can encode. */
export function timeLeftOf({ sent }: Call, now: number): number {
  // The command has its own deadline, `until`. If it has a `caller`, that may give up earlier.
  const left = Math.min(sent.until - now, sent.caller?.timeLeft ?? Infinity)
  return Math.min(Math.max(0, Math.ceil(left)), Number.MAX_SAFE_INTEGER)
}

/** Turns the rejection of one attempt into the error for a call whose earlier attempts may still be applied. */
export function inDoubt({ message, detail }: Rejected): Unknown {
  // After a timeout, the command is sent again. That must not happen to one that is too slow.
  const code = detail.code === 'too-slow' ? 'too-slow' : 'timeout'
  return new Unknown(`an earlier attempt of the command may have been applied: ${message}`, { code })
}

/** A member's session keeps the outcomes of its commands. Once it has expired, nobody can tell a call's outcome. */
export function sessionExpired(): Unknown {
  return new Unknown('the session expired before the result arrived: the command may have been applied', {
    code: 'forgotten',
  })
}

/** `bytes` is the size of the whole request. If validation has changed the command, that includes both of its forms. */
export function tooLarge(bytes: number): Rejected {
  return new Rejected(
    `the command has ${bytes} bytes before and after its validation together, but the limit is ${largeCommandBytes}: ` +
      'split it into smaller ones',
    { code: 'too-large' },
  )
}
