/**
 * With `execution: 'leader'`, only the leader runs commands. Its `Executor` treats each call and each due timer as a
 * _job_. Starting a job runs its command, and gives a _run_: an operation that carries the command's writes to the
 * other members through the log. The executor starts the next job without waiting for that operation to be committed.
 *
 * @module
 */
import type { Failure } from '../../core/index.ts'
import type { MachineState, Operation, Speculation } from '../../machine/index.ts'
import type { Uncommitted } from './uncommitted.ts'

/** What the `Executor` gives to a job when it starts it. */
export interface Turn {
  /**
   * The machine's state. Its storage, which holds the user's data, already has the writes of the earlier, uncommitted
   * runs. The rest of it, such as the timers, shows only what is committed.
   */
  readonly state: MachineState
  /** The calls and timers that those uncommitted runs have dealt with. */
  readonly uncommitted: Uncommitted
  /** The transaction in which the job runs its command. It is rolled back afterwards. */
  readonly speculation: Speculation
}

/** A `run` carries a command's writes and outcome. A `repeat` asks for the outcome of a call that has run before. */
export type JobOperation = Extract<Operation, { type: 'run' | 'repeat' }>

/**
 * A job ends with one call of `applied` or `dropped`. Before that, `start` may be called more than once: if the job's
 * operation is committed but has no effect, the executor starts the job again.
 */
export interface Job {
  /** The job is dropped if it has not started by this time. */
  readonly until: number
  /** The encoded command. */
  readonly text: string
  /** Whether an earlier leader has had this job, and may have been lost because the command is slow. */
  readonly isSuspect: boolean
  /** Runs the job's command, if necessary. Returns the operation to propose, or undefined if there is none. */
  start(turn: Turn): JobOperation | undefined
  /** Called after `start` if the command was slow, in a cluster whose level does not allow pauses yet. */
  stalled(): void
  /**
   * Called after `start` if the command took longer than `commandTimeLimit`. Its run is discarded, and the result of
   * this method takes its place.
   */
  overran(tookMs: number): JobOperation | undefined
  /** Called when the job's operation has taken effect, or at once if `start` returned none. */
  applied(): void
  /** Called when the executor gives the job up. */
  dropped(reason: Failure): void
}
