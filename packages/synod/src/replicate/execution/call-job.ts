import { Rejected, type Failure, type NodeId } from '../../core/index.ts'
import type { CommandOperation } from '../../machine/index.ts'
import type { Job, JobOperation, Turn } from './job.ts'

/** A member may send the same call to the leader several times. Each time is one attempt. */
export interface Attempt {
  /** The member that has sent the call. */
  readonly origin: NodeId
  /** The number that the origin gave this attempt. */
  readonly attempt: number
  readonly command: CommandOperation
  /** When the caller stops waiting, by the leader's clock. */
  readonly until: number
}

/** The object that keeps track of the leader's call jobs. The `Intake` implements this. */
export interface CallOwner {
  /** Forgets the job of this command, which has been applied or dropped. */
  finished(command: CommandOperation): void
  /** Tells the attempt's origin that the attempt will never be applied. */
  refuse(attempt: Attempt, reason: Rejected): void
}

/**
 * A command that runs at least this long counts as slow: it may have stalled the leader enough to cause an election.
 */
const slowMs = 10

/**
 * With `execution: 'leader'`, only the leader runs a command, and the log carries the command's writes. This job
 * represents one call on the leader. The `Executor` calls `start` to run the command, and later `applied` or `dropped`.
 */
export class CallJob implements Job {
  /** The job is dropped if it has not started by this time. */
  readonly until: number
  private readonly owner: CallOwner
  private readonly command: CommandOperation
  private readonly attempts: Attempt[]
  private wasSlow = false

  constructor(owner: CallOwner, first: Attempt) {
    this.until = first.until
    this.owner = owner
    this.command = first.command
    this.attempts = [first]
  }

  /** Adds a later attempt of the same call. The command does not run again for it. */
  join(attempt: Attempt): void {
    this.attempts.push(attempt)
  }

  /** Runs the command if it is new, and returns the operation to put into the log. */
  start({ state, uncommitted, speculation, member }: Turn): JobOperation {
    const { command } = this

    // A call must not run twice. If it has run before, a `repeat` operation delivers the outcome of that earlier run.
    const hasRunBefore = !state.isNew(command) || uncommitted.hasRunOf(command)
    if (hasRunBefore) return { type: 'repeat', command }

    // `speculation` is a transaction that is rolled back later. `runCall` runs the command in it, and returns an
    // operation with the command's writes and its outcome.
    const began = member.now()
    const operation = speculation.runCall(command)
    if (member.now() - began >= slowMs) this.wasSlow = true

    return operation
  }

  applied(): void {
    this.owner.finished(this.command)
  }

  /** Ends a job that the executor has given up, and refuses its attempts unless silence is the better response. */
  dropped(reason: Failure): void {
    this.owner.finished(this.command)

    // If the outcome is unknown, the command may still be applied, so a refusal would be a false promise. The origin
    // hears nothing, sends the call again, and remembers that this attempt may have been applied.
    if (!(reason instanceof Rejected)) return

    // If this member has lost its leadership after a slow command, the command may be the cause. Stay silent here too.
    // The origin counts the leaders that never responded, and abandons the command before it can stall many more.
    if (this.wasSlow && reason.detail.code === 'no-leader') return

    for (const attempt of this.attempts) this.owner.refuse(attempt, reason)
  }
}
