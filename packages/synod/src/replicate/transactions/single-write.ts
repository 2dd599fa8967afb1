import { andThen, type Eventual } from '../../platform/eventual.ts'
import { present } from '../../core/index.ts'
import type { OpenChange, RunOperation, Speculation } from '../../machine/index.ts'
import { settleEventually, TransactionJob, type JobParts, type Settlement } from './job.ts'
import type { Portable, WriteKind, WritePlan } from './transaction-source.ts'

export interface Write<Change> {
  readonly work: (change: Change) => unknown
  readonly needsLock: boolean
  readonly plan: WritePlan<never> | undefined
}

/** A transaction that is one function. Its caller sees no result before the commit, so it can simply run again. */
export class SingleWrite<Change> extends TransactionJob {
  readonly isInteractive = false
  /** Undefined until the write is assessed. */
  private assessed: WriteKind | undefined
  private readonly write: Write<Change>
  protected readonly conclude: (settlement: Settlement) => void

  constructor(parts: JobParts, order: number, write: Write<Change>, conclude: (settlement: Settlement) => void) {
    super(parts, order)
    this.write = write
    this.conclude = conclude
  }

  get kind(): WriteKind {
    const { plan } = this.write
    if (plan !== undefined) this.assessed ??= this.parts.assess(plan)
    return this.assessed ?? 'short'
  }

  /** Called when the write's group has grown. */
  assessAgain(): void {
    this.assessed = undefined
  }

  get needsLock(): boolean {
    return this.write.needsLock || this.forwardings > 0 || this.kind === 'slow'
  }

  override get portable(): Portable | undefined {
    const isFresh = !this.hasBegun && !this.write.needsLock
    return isFresh && this.kind === 'portable' ? this.write.plan?.portable : undefined
  }

  get hasWork(): boolean {
    return !this.isRunning
  }

  isOpenIn({ openChange }: Pick<Speculation, 'openChange'>): boolean {
    return openChange !== undefined && openChange === this.awaitedChange
  }

  protected work(speculation: Speculation): RunOperation | undefined {
    const open = this.isOpenIn(speculation)
      ? present(speculation.openChange, 'the job has a change')
      : speculation.beginChange(this.inputsIn(speculation, this.kind === 'slow'))

    const settlement = this.resultIn(open, () => this.writeIn(open))
    if (settlement === undefined) return undefined

    if ('error' in settlement) return this.emptyAttempt(speculation, settlement)
    return this.commitAttempt(speculation, settlement.result)
  }

  private writeIn({ change }: OpenChange): Eventual<Settlement> {
    this.beginStep(0)

    return andThen(
      settleEventually(() => this.write.work(change as Change)),
      (settlement) => ('error' in settlement ? settlement : andThen(change.flush?.(), () => settlement)),
    )
  }

  protected override resultOfAnswer(answer: unknown): unknown {
    return present(this.write.plan?.portable, 'the write was forwarded').conclude(answer)
  }
}
