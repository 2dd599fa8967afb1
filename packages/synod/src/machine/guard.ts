import type { Index } from '../core/index.ts'
import type { Thrown } from './sessions.ts'

/** Where a command is in the log, and the version whose code runs it. */
export interface Place {
  readonly index: Index
  readonly version: number
}

/**
 * Decides whether a command is applied or rejected. `MachineState` asks it around each command. Without it, a member
 * that replays the log with changed code could reject a command that was acknowledged, or apply one that was rejected.
 */
export interface Guard {
  /** Whether the guard has halted the member. The outcomes that it returns from then on are void. */
  readonly hasStopped: boolean
  /** Whether the machine must apply nothing until the members have voted on a command. */
  readonly isWaiting: boolean

  /**
   * Returns the error with which this command is rejected, or undefined if it is applied. `attempt` runs `apply` without
   * changing the state, and returns what it threw. If `isWaiting` is true afterwards, the result is void, and the call
   * must be repeated later.
   */
  outcomeOf(command: number, attempt: () => Thrown | undefined, place: Place): Thrown | undefined
  /** Whether this command is known to be rejected, before it is attempted. */
  isRejected(command: number): boolean
  /** Calls `wake` inside the member when the wait is over, unless it ends with a halt. */
  whenDecided(wake: () => void): void
  /** The entry at `index` is applied, which makes `commands` commands in all. Its callers have no responses yet. */
  applied(index: Index, commands: number): void
  /** The state after this many commands is being written to a snapshot, or was read from one. */
  snapshotAt(commands: number): void
}
