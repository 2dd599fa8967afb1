import { Rejected, type Failure, type NodeId } from '../../core/index.ts'
import type { CommandOperation } from '../../machine/index.ts'
import { tooSlow } from './abandonment.ts'
import type { Job, JobOperation, Turn } from './job.ts'
import type { Overruns } from './overruns.ts'

/** A member may send the same call to the leader several times. Each time is one attempt. */
export interface Attempt {
  /** The member that has sent the call. */
  readonly origin: NodeId
  /** The number that the origin gave this attempt. */
  readonly attempt: number
  readonly command: CommandOperation
  /** When the caller stops waiting, by the leader's clock. */
  readonly until: number
  /** Whether an earlier leader has had the call. */
  readonly isSuspect: boolean
}

/** The object that keeps track of the leader's call jobs. The `Intake` implements this. */
export interface CallOwner {
  readonly commandTimeLimit: number
  readonly overruns: Overruns
  /** Forgets the job of this command, which has been applied or dropped. */
  finished(command: CommandOperation): void
  /** Tells the attempt's origin that the attempt will never be applied. */
  refuse(attempt: Attempt, reason: Rejected): void
}

/**
 * With `execution: 'leader'`, only the leader runs a command, and the log carries the command's writes. This job
 * represents one call on the leader. The `Executor` calls `start` to run the command, and later `applied` or `dropped`.
 */
export class CallJob implements Job {
  /** The job is dropped if it has not started by this time. */
  readonly until: number
  isSuspect: boolean
  private readonly owner: CallOwner
  private readonly command: CommandOperation
  private readonly attempts: Attempt[]
  private hasStalled = false

  constructor(owner: CallOwner, first: Attempt) {
    this.until = first.until
    this.isSuspect = first.isSuspect
    this.owner = owner
    this.command = first.command
    this.attempts = [first]
  }

  get text(): string {
    return this.command.text
  }

  /** Adds a later attempt of the same call. The command does not run again for it. */
  join(attempt: Attempt): void {
    this.attempts.push(attempt)
    this.isSuspect ||= attempt.isSuspect
  }

  /** Runs the command if it is new, and returns the operation to put into the log. */
  start({ state, uncommitted, speculation }: Turn): JobOperation | undefined {
    const { command } = this

    // A call must not run twice. If it has run before, a `repeat` operation delivers the outcome of that earlier run.
    const hasRunBefore = !state.isNew(command) || uncommitted.hasRunOf(command)
    if (hasRunBefore) return { type: 'repeat', command }

    const overrun = this.owner.overruns.reasonOf(command)
    if (overrun !== undefined) {
      this.refuseAttempts(overrun)
      return undefined
    }

    // `speculation` is a transaction that is rolled back later. `runCall` runs the command in it, and returns an
    // operation with the command's writes and its outcome.
    return speculation.runCall(command)
  }

  stalled(): void {
    this.hasStalled = true
  }

  overran(tookMs: number): JobOperation {
    const reason = tooSlow(tookMs, this.owner.commandTimeLimit)
    this.owner.overruns.add(this.command, reason, this.until)
    this.refuseAttempts(reason)

    // The peers may have closed their connections meanwhile, so that the refusals are lost. They are therefore sent
    // again when this operation lands, which needs the connections.
    return { type: 'repeat', command: this.command }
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

    // Without a pause, the command would cost the next leader its place as well. Stay silent here too. The origin
    // counts the leaders that never responded, and abandons the command before it can stall many more.
    if (this.hasStalled && reason.detail.code === 'no-leader') return

    this.refuseAttempts(this.owner.overruns.reasonOf(this.command) ?? reason)
  }

  private refuseAttempts(reason: Rejected): void {
    for (const attempt of this.attempts) this.owner.refuse(attempt, reason)
  }
}
