import { andThen, type Eventual } from '../../platform/eventual.ts'
import { present, type Rejected } from '../../core/index.ts'
import type { OpenChange, RunOperation, Speculation } from '../../machine/index.ts'
import { settleEventually, TransactionJob, type JobParts, type Settlement } from './job.ts'
import { isPortable, isSlow, type Portable, type WriteKind, type WritePlan } from './transaction-source.ts'

export interface Write<Change> {
  readonly work: (change: Change) => unknown
  readonly needsLock: boolean
  readonly plan: WritePlan<never> | undefined
  readonly isGroup?: boolean
  /** Only for a group. See `Groupable`. */
  readonly withdrawRunning?: (reason: Error) => boolean
}

/** How many leaders may get a job, before it runs on its own member. */
const leadersMax = 2

/** A transaction that is one function. Its caller sees no result before the commit, so it can simply run again. */
export class SingleWrite<Change> extends TransactionJob {
  readonly isInteractive = false
  /** Undefined until the write is assessed. */
  private assessed: WriteKind | undefined
  /** Why the job was given up while it was in doubt. */
  private refusal: Rejected | undefined
  private readonly write: Write<Change>
  protected readonly conclude: (settlement: Settlement) => void

  constructor(parts: JobParts, order: number, write: Write<Change>, conclude: (settlement: Settlement) => void) {
    super(parts, order)
    this.write = write
    this.conclude = conclude
  }

  private get kind(): WriteKind {
    const { plan } = this.write
    if (plan !== undefined) this.assessed ??= this.parts.assess(plan)
    return this.assessed ?? 'short'
  }

  /** Called when the write's group has grown. */
  assessAgain(): void {
    this.assessed = undefined
  }

  override get mayBeSlow(): boolean {
    return this.hasProvedSlow || isSlow(this.kind)
  }

  override withdrawRunning(reason: Rejected): boolean {
    const hasOtherWrites = this.write.withdrawRunning?.(reason) === true
    if (!hasOtherWrites && !this.isInDoubt) return false

    if (!hasOtherWrites) this.refusal = reason
    return true
  }

  override get isRunningInVain(): boolean {
    return this.isRunning && this.write.plan?.isWithdrawn() === true
  }

  override get runningItem(): unknown {
    return this.write.plan?.runningItem?.()
  }

  /** The requests of other processes arrive in callbacks of their own, whereas a program's calls come in a row. */
  override get gathers(): boolean {
    return this.write.isGroup === true && !this.isOrdered
  }

  get needsLock(): boolean {
    return this.write.needsLock || this.forwardings > 0 || this.mayBeSlow
  }

  override get portable(): Portable | undefined {
    const { needsLock, plan } = this.write
    if (this.hasBegun || needsLock || plan?.portable === undefined || !isPortable(this.kind)) return undefined

    const isQuick = !this.mayBeSlow || this.parts.quickWrites.hasAll(plan.portable.texts())
    return isQuick && this.forwardings < leadersMax ? plan.portable : undefined
  }

  private noteDuration(milliseconds: number): void {
    const portable = this.write.plan?.portable
    if (portable !== undefined && this.kind === 'portableSlow')
      this.parts.quickWrites.note(portable.texts(), milliseconds)
  }

  get hasWork(): boolean {
    return !this.isRunning
  }

  isOpenIn({ openChange }: Pick<Speculation, 'openChange'>): boolean {
    return openChange !== undefined && openChange === this.awaitedChange
  }

  protected work(speculation: Speculation): RunOperation | undefined {
    // An earlier attempt, or the leader's, may yet be applied. Once this one is applied instead, that is ruled out.
    if (this.refusal !== undefined) return this.emptyAttempt(speculation, { error: this.refusal })

    const open = this.isOpenIn(speculation)
      ? present(speculation.openChange, 'the job has a change')
      : speculation.beginChange(this.inputsIn(speculation, this.mayBeSlow))

    const settlement = this.resultIn(open, () => this.writeIn(open))
    if (settlement === undefined) return undefined

    if (this.movesToThread(speculation, open)) {
      this.assessAgain()
      return undefined
    }

    if ('error' in settlement) return this.emptyAttempt(speculation, settlement)
    return this.commitAttempt(speculation, settlement.result)
  }

  private writeIn(open: OpenChange): Eventual<Settlement> {
    const { change } = open
    const began = this.parts.now()
    this.beginStep(open, 0)

    const working = settleEventually(() => this.write.work(change as Change))
    return andThen(working, (settlement) => {
      this.noteDuration(this.parts.now() - began)
      return 'error' in settlement ? settlement : andThen(change.flush?.(), () => settlement)
    })
  }

  protected override resultOfAnswer(answer: unknown): unknown {
    return present(this.write.plan?.portable, 'the write was forwarded').conclude(answer)
  }
}
