/**
 * The `Executor` treats each call and each due timer as a _job_. This file has what it shares with the two kinds of
 * jobs, which are in intake.ts and timer-jobs.ts.
 *
 * @module
 */
import type { Failure } from '../../core/index.ts'
import type { CallIdentity, MachineState, Operation, RunOperation, Speculation, TimedRow } from '../../machine/index.ts'

/** What the `Executor` gives to a job when it starts it. */
export interface Turn {
  /**
   * The machine's state. Its storage, which holds the user's data, already has the writes of the earlier, uncommitted
   * runs. The rest of it, such as the timers, shows only what is committed.
   */
  readonly state: MachineState
  readonly uncommitted: Uncommitted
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

/**
 * Remembers which calls and timers the runs in flight have dealt with, so that the leader does not run one twice. In a
 * speculation, the storage shows the writes of those runs, but the rest of the state does not.
 *
 * It only saves work. Every member checks a run's call or timer when it applies the run, and ignores a duplicate.
 */
export class Uncommitted {
  private readonly idempotencyKeys = new Set<string>()
  /** The calls that came from clients, as `clientCallId` identifies them. */
  private readonly clientCalls = new Set<string>()
  /** The names of the timers that the runs fire, set or cancel. */
  private readonly changedTimers = new Set<string>()
  /** A timer's command may set another timer, a follow-up. This is the earliest time of any follow-up. */
  private earliestFollowUp = Infinity

  add({ subject, requested }: RunOperation): void {
    if (subject.type === 'timer') {
      this.changedTimers.add(subject.name)
    } else {
      if (subject.key !== undefined) this.idempotencyKeys.add(subject.key.name)
      if (subject.client !== undefined) this.clientCalls.add(clientCallId(subject.client))
    }

    for (const timer of requested.timers) {
      // A plain name asks to cancel that timer, and an object asks to set one.
      if (typeof timer === 'string') {
        this.changedTimers.add(timer)
      } else {
        this.changedTimers.add(timer.name)
        if (subject.type === 'timer') this.earliestFollowUp = Math.min(this.earliestFollowUp, timer.time)
      }
    }
  }

  /**
   * Whether this call has run already: under the same idempotency key, or sent by its client through another member.
   */
  hasRunOf({ key, client }: CallIdentity): boolean {
    if (key !== undefined && this.idempotencyKeys.has(key.name)) return true
    return client !== undefined && this.clientCalls.has(clientCallId(client))
  }

  /**
   * Whether a due timer must not fire yet. That is so if a run has already fired, replaced or cancelled the timer, and
   * also if a follow-up is due earlier, because timers fire in the order of their times.
   */
  holdsBack({ name, time }: TimedRow): boolean {
    return this.changedTimers.has(name) || this.earliestFollowUp < time
  }
}

function clientCallId({ id, sequence }: NonNullable<CallIdentity['client']>): string {
  return `${id} ${sequence}`
}
