import type { Index, Rejected } from '../../core/index.ts'
import type { CallIdentity, Operation } from '../log/operations.ts'
import type { Outcome } from '../values/outcome.ts'

/** A log entry that is now part of the state. */
export interface EndedEntry {
  readonly index: Index
  readonly bytes: Uint8Array
  readonly operations: readonly Operation[]
  /** Whether it was skipped after a restart, because the storage's files had it. The state may then be a later one. */
  readonly wasSaved: boolean
}

/**
 * Tells the rest of `replicate()` what the replicated state machine has done. The methods are called while the member is
 * handling an event, so they must not call back into the member.
 */
export interface MachineObserver {
  // The state

  /** Called when a command or a snapshot has changed the state. */
  changed(): void
  /** Called after `changed` if a snapshot was the cause, so that the whole state is new. */
  replaced?(): void
  /** Called when the machine has finished applying a log entry, or has paused in the middle of a long one. */
  applied?(): void
  /** Called once for each entry with operations, in the order of the log. */
  entryEnded?(entry: EndedEntry): void

  // Commands and queries

  /** Called when the user's `apply` throws, either to reject a command or because of a bug. */
  thrown(error: unknown): void
  /** Called when a command has emitted events. */
  emitted?(): void
  /**
   * Called when a call's outcome is known, because the leader has run its command or because the call was a retry. It
   * is used only with `execution: 'leader'`.
   *
   * `outcome` is undefined if the session of the member that proposed the call has expired.
   */
  concluded?(call: CallIdentity, outcome: Outcome | undefined): void
  /** Called when the replay of a run in the entry at `index` has changed the rows otherwise than its command did. */
  replayDiffered?(index: Index): void
  /** Called when a client's signed batch of commands was applied. The batch and its outcomes are encoded as text. */
  batchApplied?(text: string, outcomes: readonly string[]): void
  /** Called when the log reaches a client's batch of queries, encoded in `text`. They may read the state now. */
  queriesOrdered?(text: string, index: Index): void

  // Timers

  /** Called when the command that a timer has fired is rejected. */
  timerRejected?(name: string, command: unknown, error: Rejected): void
  /**
   * A timer whose command was rejected is kept, and marked as failed. Called when a failed timer is dropped, because
   * there are too many.
   */
  timerDropped?(name: string): void

  // Upgrades

  /**
   * Called after a migration to this version of the user's machine. `failure` is set if the migration has thrown on
   * this member.
   */
  migrated(version: number, failure?: { readonly error: unknown }): void
  /**
   * Reports which kind of machine the state belongs to, such as `sqlite`. Called whenever the state is set to a version
   * of the user's machine, whether by a log entry, a snapshot or the storage's files. A machine that declares no
   * version reports no kind.
   */
  reachedKind(kind: string, version: number): void
  /** Called when the cluster level rises, which enables the behaviors of a newer release of Synod on all members. */
  raised?(level: number): void
}
