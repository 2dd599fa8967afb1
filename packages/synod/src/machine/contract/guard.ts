import type { Index } from '../../core/index.ts'
import type { Thrown } from '../values/outcome.ts'

/** Where a command is in the log, and which version of the user's state machine runs it. */
export interface Place {
  readonly index: Index
  readonly version: number
  /** Set if the outcome follows from the state, as for a retry. It is then the same with any code. */
  readonly runsNoCode?: boolean
}

/**
 * Has the last word on whether a command is applied or rejected.
 *
 * Normally a command is rejected if the user's code throws. But a member may replay the log after that code has
 * changed. It could then reject a command that was acknowledged, or apply one that was rejected. The guard prevents
 * both. If it cannot tell a command's outcome by itself, the members vote on the outcome through the log.
 *
 * Commands are identified by their numbers, which count from 1 in log order. One log entry may hold several commands.
 */
export interface Guard {
  /** Whether the guard has stopped the member. The results of `outcomeOf` must be ignored from then on. */
  readonly hasStopped: boolean
  /** Whether a vote on a command is in progress. Nothing may be applied until it is decided. */
  readonly isWaiting: boolean

  /**
   * Decides the command with this number. Returns the error with which it is rejected, or undefined if it is applied.
   *
   * The guard may call `attempt`, which runs the command tentatively and returns what it threw, or undefined.
   *
   * If this call starts a vote, `isWaiting` is true afterwards. The caller must then ignore the result, and call again
   * once the vote is decided.
   */
  outcomeOf(commandNumber: number, attempt: () => Thrown | undefined, place: Place): Thrown | undefined

  /** Whether this command is known to be rejected, before it is attempted. */
  isRejected(commandNumber: number): boolean

  /** Calls `wake` from the member's event loop once the vote is decided, unless the result stops the member. */
  whenDecided(wake: () => void): void

  /**
   * Tells the guard that the log is applied up to `index`, and how many commands it has had so far. This must happen
   * before the callers of those commands get their responses.
   */
  applied(index: Index, commandCount: number): void

  /** Tells the guard that the state after this many commands is being written to a snapshot, or was read from one. */
  snapshotAt(commandCount: number): void
}
