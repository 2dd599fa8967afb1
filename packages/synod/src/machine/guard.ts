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
 *
 * Commands are identified by their numbers, which count from 1 in log order. If a member cannot tell a command's outcome
 * by itself, the members vote on it through the log.
 */
export interface Guard {
  /** Whether the guard has halted the member. The results of `outcomeOf` must be ignored from then on. */
  readonly hasStopped: boolean
  /** Whether the machine must apply nothing until the members have voted on a command. */
  readonly isWaiting: boolean

  /**
   * Returns the error with which the command with this number is rejected, or undefined if it is applied. `attempt` runs
   * the command tentatively, and returns what it threw, or undefined. If `isWaiting` is true afterwards, the result must
   * be ignored, and the call repeated later.
   */
  outcomeOf(command: number, attempt: () => Thrown | undefined, place: Place): Thrown | undefined
  /** Whether this command is known to be rejected, before it is attempted. */
  isRejected(command: number): boolean
  /** Calls `wake` once the vote is decided, as one of the member's own events. It does not if the vote ends with a halt. */
  whenDecided(wake: () => void): void
  /** Reports that the entry at `index` is applied, which makes `commands` commands in all, before its callers are told. */
  applied(index: Index, commands: number): void
  /** Reports that the state after this many commands is being written to a snapshot, or was read from one. */
  snapshotAt(commands: number): void
}
