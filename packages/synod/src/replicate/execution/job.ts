import type { Failure } from '../../core/index.ts'
import type { MachineState, Operation, Speculation } from '../../machine/index.ts'
import type { Uncommitted } from './uncommitted.ts'

// With `execution: 'leader'`, the leader's `Executor` runs one job after another. A job runs a command on the leader (a
// "run"), and returns an operation that puts the command's writes into the log. The next job starts before that
// operation is committed.

/** What the `Executor` gives to a job when it starts it. */
export interface Turn {
  /** The committed state, except that its storage has the writes of the runs before this job. */
  readonly state: MachineState
  /** What the runs before this job have done that is not committed yet. */
  readonly uncommitted: Uncommitted
  readonly speculation: Speculation
  /** Provides the clock with which a job measures its command. */
  readonly member: { now(): number }
}

/** The operations that an executor proposes. */
export type JobOperation = Extract<Operation, { type: 'run' | 'repeat' }>

/** A call or a timer, from its arrival at the executor until it is `applied` or `dropped`. */
export interface Job {
  /** It is dropped if it has not started by this time. */
  readonly until: number
  /** Runs its command, unless that is not needed. Returns undefined if there is nothing to propose. */
  start(turn: Turn): JobOperation | undefined
  /** Called when its operation has taken effect, or if it had none. */
  applied(): void
  /**
   * Called when the executor gives it up. If its operation was committed but had no effect, the job is started again
   * instead.
   */
  dropped(reason: Failure): void
}
