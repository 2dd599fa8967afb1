import { Rejected, Unknown, type Caller } from '../core/index.ts'
import type { Failure } from '../core/index.ts'
import type { Outcome } from './outcome.ts'

// How the state machine responds to the callers of operations, and the errors that it gives them. After `Unknown`, the
// command may or may not have been applied. After `Rejected`, it was not.

/** Represents an operation or a read on the member that accepted it. Exactly one of the methods is called, once. */
export interface MachineContext {
  /** Who waits for a command. Synod's own operations have no caller, and are proposed ahead of the commands. */
  readonly caller?: Caller
  /**
   * Called when the operation is applied. `outcome` is a command's outcome, or undefined if its session has expired.
   * `session` is the newest session, which this operation may have opened.
   */
  applied(outcome: Outcome | undefined, session: number): void
  /** Called when the state is recent enough for the linearizable read. */
  readable(): void
  failed(error: Failure): void
}

export const stoppedError = (): Failure => new Unknown('this member has stopped', { code: 'stopping' })
export const alreadyAppliedError = (): Failure =>
  new Unknown('the command was applied before this member’s state was replaced', { code: 'timeout' })
export const unverifiedError = (): Failure =>
  new Unknown(
    'the command may have been applied: this member no longer knows its outcome, or a faulty member has used the client’s ID',
    { code: 'forgotten' },
  )
export const refusedError = (): Failure =>
  new Rejected('this member has too many sessions, or another member does not support its operation', {
    code: 'overloaded',
  })

/** Fails the callers of operations that will not be performed. Returns false, which means that no step is left. */
export function failAll(contexts: readonly MachineContext[] | undefined, failure: () => Failure): false {
  for (const context of contexts ?? []) context.failed(failure())
  return false
}
