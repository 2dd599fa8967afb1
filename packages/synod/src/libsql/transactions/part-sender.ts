import { Rejected, type Failure } from '../../core/index.ts'
import type { ReplicatedMachine, RunOperation } from '../../machine/index.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'
import { isRetryable } from '../../replicate/calls/proposer.ts'
import type { TransactionJob } from './job.ts'

interface PartSenderParts {
  readonly member: Pick<LocalMember, 'sendAccepted'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'partOfDraft'>
  /** Called inside the member whenever a part was staged or skipped, or has failed. */
  readonly landed: () => void
}

/** A part has about 1 MiB at most. This limit bounds the memory, and the time for which heartbeats wait behind parts. */
const inFlightMax = 4

/** Proposes the parts of one large run, a few at a time. The run itself is not sent meanwhile, so it cannot be applied. */
export class PartSender {
  readonly job: TransactionJob
  readonly run: RunOperation
  private readonly parts: PartSenderParts
  /** The position of the next part to send. */
  private next: number
  private inFlight = 0
  private hasLostPart = false

  constructor(parts: PartSenderParts, job: TransactionJob, run: RunOperation) {
    this.parts = parts
    this.job = job
    this.run = run
    // After a failover, some parts are staged already.
    this.next = this.stagedParts
  }

  private get stagedParts(): number {
    return this.parts.machine.state.recorder?.pages?.stagedParts(this.run.stamp) ?? 0
  }

  /** Call it inside the member, at first and after each part has landed. */
  advance(): 'sending' | 'staged' | 'lost' {
    const { machine } = this.parts
    const total = this.run.pages?.parts ?? 0
    if (this.hasLostPart || !machine.state.speculation.holds(this.run)) return 'lost'

    while (this.next < total && this.inFlight < inFlightMax) {
      const bytes = machine.partOfDraft(this.next)
      if (bytes === undefined) return 'lost'

      this.send(this.next, bytes)
      this.next++
    }
    return this.inFlight === 0 ? 'staged' : 'sending'
  }

  private send(position: number, bytes: Uint8Array): void {
    const { basis, stamp } = this.run
    const { session } = this.job.call
    this.inFlight++

    this.parts.member.sendAccepted(
      { type: 'part', basis, stamp, session, position, bytes },
      {
        applied: () => this.land(this.stagedParts > position),
        readable: () => undefined,
        failed: (failure) => this.failed(failure),
      },
    )
  }

  private failed(failure: Failure): void {
    // For example, a disk is full. Only the first failure counts, because the job may have gone on to another attempt.
    const isFinal = failure instanceof Rejected && !isRetryable(failure)
    const isCurrent = this.job.lastRun === this.run && !this.hasLostPart
    if (isFinal && isCurrent) this.job.fail(failure)

    this.land(false)
  }

  private land(isStaged: boolean): void {
    this.inFlight--
    this.hasLostPart ||= !isStaged
    this.parts.landed()
  }
}
