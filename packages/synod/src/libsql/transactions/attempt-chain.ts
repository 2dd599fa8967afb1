import { Unknown, type Failure } from '../../core/index.ts'
import type { ReplicatedMachine, RunOperation } from '../../machine/index.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'
import { isRetryable } from '../../replicate/calls/proposer.ts'
import type { TransactionJob } from './job.ts'
import { PartSender } from './part-sender.ts'

interface ChainParts {
  readonly member: Pick<LocalMember, 'sendAccepted'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'partOfDraft'>
  /** Called inside the member whenever a run or a part was applied or void, or has failed. */
  readonly landed: () => void
}

/** This is below the member's own limit, which leaves room for all other operations. */
const bytesInFlightMax = 32 * 2 ** 20

/**
 * Proposes the runs of this member's transactions, and follows them until they _land_. Each builds on those before it.
 * So if one is not applied, the chain is broken, and no job may work until the rest have landed too.
 */
export class AttemptChain {
  isBroken = false
  /** The runs in flight, oldest first. While the chain is broken, it also has some that have landed. */
  readonly runs: RunOperation[] = []
  private readonly parts: ChainParts
  /** The job of each of those runs. */
  private readonly jobs: TransactionJob[] = []
  private inFlight = 0
  private bytesInFlight = 0
  /** Set while the newest run waits for its parts to be staged. */
  private partSender: PartSender | undefined

  constructor(parts: ChainParts) {
    this.parts = parts
  }

  get isEmpty(): boolean {
    return this.inFlight === 0
  }

  get hasCapacity(): boolean {
    return this.bytesInFlight < bytesInFlightMax && !this.isSendingParts
  }

  get isSendingParts(): boolean {
    return this.partSender !== undefined
  }

  /** Returns the newest of the ordered jobs in flight whose `order` is at most this one. */
  newestOwnThrough(lastOrder: number): TransactionJob | undefined {
    return this.jobs.findLast(({ phase, isOrdered, order }) => phase === 'inFlight' && isOrdered && order <= lastOrder)
  }

  propose(job: TransactionJob, run: RunOperation): void {
    const bytes = run.pages?.bytes.length ?? run.writes.length
    job.phase = 'inFlight'
    this.runs.push(run)
    this.jobs.push(job)
    this.inFlight++
    this.bytesInFlight += bytes

    const hasParts = run.pages !== undefined && run.pages.parts > 0
    if (hasParts) this.partSender = new PartSender(this.parts, job, run)
    else this.send(job, run, bytes)
  }

  /** Sends further parts of a large run, and the run itself once they are all staged. */
  sendParts(): void {
    const { partSender } = this
    const state = partSender?.advance()
    if (partSender === undefined || state === 'sending') return

    this.partSender = undefined
    const { job, run } = partSender
    if (state === 'staged') this.send(job, run, 0)
    else this.land(job, 0, false)
  }

  private send(job: TransactionJob, run: RunOperation, bytes: number): void {
    job.hasWritten ||= run.writes !== '' || run.pages !== undefined

    this.parts.member.sendAccepted(run, {
      applied: () => this.land(job, bytes, this.applied(job, run)),
      readable: () => undefined,
      failed: (failure) => this.land(job, bytes, this.failed(job, failure)),
    })
  }

  /** Called directly after the run's place in the log, so the state has its stamp unless it was void. */
  private applied(job: TransactionJob, run: RunOperation): boolean {
    const { stamp, sessions } = this.parts.machine.state
    if (stamp !== run.stamp) return false

    job.report(sessions.outcomeOf(job.call))
    return true
  }

  private failed(job: TransactionJob, failure: Failure): false {
    job.isInDoubt ||= failure instanceof Unknown
    if (!isRetryable(failure)) job.fail(failure)
    return false
  }

  private land(job: TransactionJob, bytes: number, isApplied: boolean): void {
    this.inFlight--
    this.bytesInFlight -= bytes
    if (job.phase === 'inFlight') job.phase = 'waiting'

    // A run is applied only after all before it, but the member may have lost track of those.
    this.isBroken ||= !isApplied || this.jobs[0] !== job
    if (!this.isBroken) {
      this.runs.shift()
      this.jobs.shift()
    }
    this.parts.landed()
  }

  /** Mends a broken chain that is empty. Returns the jobs that must make another attempt, in their order. */
  restart(): TransactionJob[] {
    this.isBroken = false
    this.runs.length = 0
    return this.jobs.splice(0).filter(({ phase }) => phase === 'waiting')
  }
}
