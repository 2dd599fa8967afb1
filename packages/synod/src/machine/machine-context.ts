import { Rejected, Unknown, type Caller } from '../core/index.ts'
import type { Failure } from '../core/index.ts'
import type { Outcome } from './values/outcome.ts'

// How the state machine responds to the callers of operations, and the errors that it gives them.

/**
 * The callbacks for one operation or read, on the member that accepted it. An operation ends with `applied`, a read
 * with `readable`, and either may end with `failed` instead. Exactly one of them is called, once.
 */
export interface MachineContext {
  /** Who waits for a command. Synod's own operations have no caller, and are proposed ahead of the commands. */
  readonly caller?: Caller
  /**
   * Called when the operation is applied.
   *
   * - For a command, `outcome` is its outcome, or undefined if its session has expired.
   * - For an operation that opens a session, `session` is the new ID. Other operations get the newest session's ID too.
   */
  applied(outcome: Outcome | undefined, session: number): void
  /** Called when the state is recent enough for the linearizable read. */
  readable(): void
  failed(error: Failure): void
}

export const stoppedError = (): Failure => new Unknown('this member has stopped', { code: 'stopping' })

/** The entry is not applied again, because the storage's files already contain it. So its outcome is not at hand. */
export const alreadyAppliedError = (): Failure =>
  new Unknown('the command was applied before this member’s state was replaced', { code: 'timeout' })

/** A repeated call normally gets the stored outcome of the first. This is for one whose outcome cannot be trusted. */
export const unverifiedError = (): Failure =>
  new Unknown(
    'the command may have been applied: this member no longer knows its outcome, or a faulty member has used the client’s ID',
    { code: 'forgotten' },
  )

/** The proposer sends the command again after this code, and then sends it to the leader. */
export const misdirectedError = (): Failure =>
  new Rejected('the command was not applied, because the cluster now runs commands only on the leader', {
    code: 'no-leader',
  })

/** The entry was skipped by the filter that checks entries in a Byzantine cluster. */
export const refusedError = (): Failure =>
  new Rejected('this member has too many sessions, or another member does not support its operation', {
    code: 'overloaded',
  })

/**
 * Fails the callers of operations that will not be performed. The result is always false, which means "no more steps"
 * to `applyInSteps`, the method that applies a log entry. That method can therefore end with `return failAll(…)`.
 */
export function failAll(contexts: readonly MachineContext[] | undefined, failure: () => Failure): false {
  for (const context of contexts ?? []) context.failed(failure())
  return false
}
