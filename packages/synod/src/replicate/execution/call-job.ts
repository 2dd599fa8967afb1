import { Rejected, type Failure, type NodeId } from '../../core/index.ts'
import type { CommandOperation } from '../../machine/index.ts'
import type { Job, JobOperation, Turn } from './job.ts'

/** One attempt of a call, as the leader has received it. */
export interface Attempt {
  /** The member that has sent the call, and its number for this attempt. */
  readonly origin: NodeId
  readonly attempt: number
  readonly command: CommandOperation
  /** When its caller stops waiting, by the leader's clock. */
  readonly until: number
}

/** The `Intake`, which keeps the jobs and tells their origins of refusals. */
export interface CallOwner {
  finished(command: CommandOperation): void
  refuse(attempt: Attempt, reason: Rejected): void
}

/** A command that takes less time than this is not the reason why its leader was replaced. */
const slowMs = 10

/** A call that the leader's `Intake` has accepted, and whose command the `Executor` runs. */
export class CallJob implements Job {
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

  /** Adds another attempt of the same call, which shares this job's fate. */
  join(attempt: Attempt): void {
    this.attempts.push(attempt)
  }

  start({ state, uncommitted, speculation, member }: Turn): JobOperation {
    const { command } = this
    // A call that has an outcome, or is about to get one, must not run again. A `repeat` only delivers that outcome.
    if (!state.isNew(command) || uncommitted.repeats(command)) return { type: 'repeat', command }

    const began = member.now()
    const run = speculation.runCall(command)
    if (member.now() - began >= slowMs) this.wasSlow = true

    return run
  }

  applied(): void {
    this.owner.finished(this.command)
  }

  dropped(reason: Failure): void {
    this.owner.finished(this.command)

    // A refusal promises that the attempt is never applied, so an unknown outcome gets none. The origin then sends the
    // call again by itself, and keeps in mind that this run may be applied.
    if (!(reason instanceof Rejected)) return

    // A slow command may be the reason why this member no longer leads. Without a refusal, the origin counts a lost
    // leader against the command, and eventually abandons it.
    if (this.wasSlow && reason.detail.code === 'no-leader') return

    for (const attempt of this.attempts) this.owner.refuse(attempt, reason)
  }
}
