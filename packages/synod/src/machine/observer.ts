import type { Index, Rejected } from '../core/index.ts'
import type { CallIdentity } from './log/operations.ts'
import type { Outcome } from './sessions.ts'

/**
 * Tells the rest of `replicate()` what the replicated state machine has done. The methods are called while the member is
 * handling an event, so they must not call back into the member.
 */
export interface MachineObserver {
  /** Called when a command or a snapshot has changed the state. */
  changed(): void
  /** Called after each step in which operations were performed. A step ends with its entry, or earlier. */
  applied?(): void
  /** Called when a snapshot has replaced the state. */
  replaced?(): void
  /** Called when `apply` throws, either to reject a command or because of a bug. */
  thrown(error: unknown): void
  /** Called when the cluster has switched to a version, or with the error if the migration has thrown here. */
  migrated(version: number, failure?: { readonly error: unknown }): void
  /**
   * Called when the state has reached a version above 0, through the log, a snapshot or the storage's files. `kind` is
   * the format of its state, such as `sqlite`.
   */
  reachedKind(kind: string): void
  /** Called when this member applies an operation that raises the cluster level. */
  raised?(level: number): void
  /**
   * With `execution: 'leader'`, called when a call has got its outcome: from the leader's run of its command, or from an
   * earlier attempt. The outcome is undefined if the call's session has expired.
   */
  concluded?(call: CallIdentity, outcome: Outcome | undefined): void
  /** Called when a signed batch was applied, with the outcomes of its commands. */
  batchApplied?(text: string, outcomes: readonly string[]): void
  /** Called at a batch of queries, which may read the state now. */
  queriesOrdered?(text: string, index: Index): void
  /** Called when a command has emitted events. */
  emitted?(): void
  /** Called when a timer's command is rejected. Under the rule `keptTimers`, the timer is kept as failed. */
  timerRejected?(name: string, command: unknown, error: Rejected): void
  /** Called when a failed timer is dropped, because there are too many. */
  timerDropped?(name: string): void
}
