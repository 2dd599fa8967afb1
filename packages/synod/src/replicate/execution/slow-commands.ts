import type { Logger } from '../../core/index.ts'
import { commandNameIn } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Job, JobOperation } from './job.ts'
import type { Pauses } from './pauses.ts'

interface SlowCommandsParts {
  readonly member: Pick<LocalMember, 'now' | 'electionTimeout'>
  readonly pauses: Pick<Pauses, 'isAnnounced' | 'mayBlock' | 'renew' | 'end'>
  readonly log: Logger
  /** How long a command may take, in milliseconds. */
  readonly commandTimeLimit: number
}

/**
 * Decides for the `Executor` when the leader needs a pause, in which its followers elect nobody else. A job needs one
 * if an earlier leader has had it, or if the last command with the same name was slow on this member.
 *
 * A command is _slow_ if it takes half an election timeout or more. Its writes may be just as slow to replay, so the
 * pause lasts until the leader has applied them.
 */
export class SlowCommands {
  private readonly parts: SlowCommandsParts
  private readonly slowMs: number
  /** The names of the commands whose last run on this member was slow. */
  private readonly slowNames = new Set<string | undefined>()
  /** When the run of a slow command was proposed. Undefined if no such run is in flight. */
  private slowRunAt: number | undefined

  constructor(parts: SlowCommandsParts) {
    this.parts = parts
    this.slowMs = Math.min(parts.member.electionTimeout / 2, parts.commandTimeLimit)
  }

  /** While this is true, no job may start, because its speculation would first have to replay the slow run. */
  get hasRunInFlight(): boolean {
    return this.slowRunAt !== undefined
  }

  /** Whether `review` has anything to do. */
  get isActive(): boolean {
    return this.hasRunInFlight || this.parts.pauses.isAnnounced
  }

  /** False if the job must wait until the followers have accepted a pause. */
  mayStart(job: Job): boolean {
    return !this.needsPause(job) || this.parts.pauses.mayBlock
  }

  private needsPause({ isSuspect, text }: Job): boolean {
    const wasSlow = this.slowNames.size > 0 && this.slowNames.has(commandNameIn(text))
    return isSuspect || wasSlow
  }

  /** Called when a job's command has run. Returns the operation to propose: its run, unless it was too slow. */
  ran(job: Job, run: JobOperation, tookMs: number): JobOperation | undefined {
    const { member, pauses, log, commandTimeLimit } = this.parts
    if (tookMs < this.slowMs) {
      if (this.slowNames.size > 0) this.slowNames.delete(commandNameIn(job.text))
      return run
    }

    const command = commandNameIn(job.text)
    this.slowNames.add(command)
    this.slowRunAt = member.now()

    pauses.renew()
    if (tookMs <= commandTimeLimit) return run

    const fields = { command, tookMs: Math.ceil(tookMs), commandTimeLimit }
    log.warn('discarded the writes of a command that took longer than `commandTimeLimit`', fields)
    return job.overran(fields.tookMs)
  }

  /** Ends the pause once it is not needed anymore. `next` is the job that is to start next. */
  review(next: Job | undefined, hasRunsInFlight: boolean): void {
    const { member, pauses } = this.parts
    const { slowRunAt } = this

    if (slowRunAt === undefined) {
      if (next === undefined || !this.needsPause(next)) pauses.end(0)
    } else if (!hasRunsInFlight) {
      // The leader has replayed the run, and its followers do that only now. Some of them may be slower.
      const replayMs = member.now() - slowRunAt
      this.slowRunAt = undefined
      pauses.end(member.electionTimeout + 2 * replayMs)
    }
  }
}
