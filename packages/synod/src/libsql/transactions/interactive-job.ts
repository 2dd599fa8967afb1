import { andThen, type Eventual } from '../../platform/eventual.ts'
import { present, Queue, Rejected, type Failure } from '../../core/index.ts'
import type { OpenChange, RunOperation, Speculation } from '../../machine/index.ts'
import { withResolvers, type Resolvers } from '../../platform/with-resolvers.ts'
import { settleEventually, TransactionJob, type JobParts, type Settlement } from './job.ts'
import type { WriteTransaction } from './transaction-source.ts'
import { Transcript } from './transcript.ts'

export interface InteractiveParts extends JobParts {
  /** Called once a job is sure to ask for a commit. */
  readonly committing: (job: TransactionJob) => void
}

interface PendingStep<Change> {
  readonly step: (change: Change) => unknown
  readonly resolve: (result: never) => void
  readonly reject: (error: unknown) => void
}

/**
 * A transaction whose program sees each result at once. Those results are provisional: the transaction commits only on
 * a state on which every step gives the same result.
 */
export class InteractiveJob<Change> extends TransactionJob implements WriteTransaction<Change> {
  /** Has the stack of the call that began the transaction. */
  readonly origin: Error
  readonly needsLock = true
  private readonly interactiveParts: InteractiveParts
  private readonly beginning: Resolvers<WriteTransaction<Change>> = withResolvers()
  private readonly pending = new Queue<PendingStep<Change>>()
  private readonly transcript = new Transcript<Change>()
  /** How the program has asked to end the transaction, and the promise that it has got. */
  private ending: { readonly isCommit: boolean; readonly done: Resolvers<void> } | undefined
  /** What the first of the pending steps has thrown. The program learns of it once that is confirmed. */
  private stepFailure: { readonly error: unknown } | undefined
  private aborted: { readonly reason: unknown } | undefined
  /** Whether the program has caused the abort, or has been told of it. */
  private isAbortSeen = false
  private abortListener: (() => void) | undefined
  private current: OpenChange | undefined
  /** The last change in which the transcript's results were right. */
  private verified: OpenChange | undefined

  constructor(parts: InteractiveParts, order: number, origin: Error) {
    super(parts, order)
    this.interactiveParts = parts
    this.origin = origin
  }

  /** Resolves when the transaction has its turn. */
  get begun(): Promise<WriteTransaction<Change>> {
    return this.beginning.promise
  }

  // What the program calls

  get isOpen(): boolean {
    return this.isInteractive && this.aborted === undefined
  }

  perform<Result>(step: (change: Change) => Eventual<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.checkOpen()
      this.exclusive?.noteActivity()
      this.pending.push({ step, resolve, reject })
      this.interactiveParts.wake()
    })
  }

  async commit(): Promise<void> {
    this.checkOpen()
    this.interactiveParts.committing(this)
    return this.requestEnd(true)
  }

  async rollback(): Promise<void> {
    if (this.ending === undefined && this.aborted === undefined) return this.requestEnd(false)

    // A program that has not learned of the abort may be about to act on results that were never confirmed.
    const isUnconfirmed = this.isInteractive && !this.isAbortSeen && this.transcript.length > 0
    if (isUnconfirmed) this.checkOpen()
  }

  abandon(): void {
    if (!this.isOpen) return

    this.abortListener = undefined
    this.abort(new Rejected('the transaction was rolled back', { code: 'aborted' }))
    this.isAbortSeen = true
    this.interactiveParts.wake()
  }

  whenAborted(listener: () => void): void {
    this.abortListener = listener
  }

  private checkOpen(): void {
    if (this.ending !== undefined) throw new Rejected('the transaction has ended', { code: 'aborted' })
    if (this.aborted === undefined) return

    this.isAbortSeen = true
    throw this.aborted.reason
  }

  private requestEnd(isCommit: boolean): Promise<void> {
    this.ending = { isCommit, done: withResolvers() }
    this.waitingSince = this.parts.now()
    this.interactiveParts.wake()
    return this.ending.done.promise
  }

  // What the scheduler calls

  get isInteractive(): boolean {
    return this.ending === undefined && this.stepFailure === undefined
  }

  get hasWork(): boolean {
    return !this.isRunning && (this.pending.length > 0 || this.ending !== undefined)
  }

  isOpenIn({ openChange }: Pick<Speculation, 'openChange'>): boolean {
    return openChange !== undefined && openChange === this.current
  }

  protected work(speculation: Speculation): RunOperation | undefined {
    this.beginning.resolve(this)

    if (!this.isOpenIn(speculation)) this.current = this.beginChange(speculation)
    const open = present(this.current, 'the job has a change')

    if (this.verified !== open) {
      const repeated = this.resultIn(open, () => this.repeatIn(open))
      if (repeated === undefined || this.movesToThread(speculation, open)) return undefined
      if (!repeated.isSame) return this.conflict(speculation)
      this.verified = open
    }

    while (this.pending.length > 0 && this.stepFailure === undefined)
      if (!this.takeNextStep(speculation, open)) return undefined

    // Even an error and a rollback are confirmed, because the program may act on what it has seen.
    if (this.stepFailure !== undefined) return this.emptyAttempt(speculation, this.stepFailure)
    if (this.ending === undefined) return undefined
    if (!this.ending.isCommit) return this.emptyAttempt(speculation, { result: undefined })

    const flushed = this.resultIn(open, () => andThen(open.change.flush?.(), () => open))
    if (flushed === undefined || this.movesToThread(speculation, open)) return undefined
    return this.commitAttempt(speculation, undefined)
  }

  /** A thread costs little beside a remote caller's round trips, whereas a late move would repeat all its steps. */
  private beginChange(speculation: Speculation): OpenChange {
    return speculation.beginChange({ ...this.inputsIn(speculation, false), movesEarly: !this.isOrdered })
  }

  /** Takes all steps so far again, in a new change. */
  private repeatIn(open: OpenChange): Eventual<{ readonly isSame: boolean }> {
    const repeating = this.transcript.repeat(open, (position) => this.beginStep(open, position))
    return andThen(repeating, (isSame) => ({ isSame }))
  }

  /** Returns false if the step is still running, or has to be taken on a thread. */
  private takeNextStep(speculation: Speculation, open: OpenChange): boolean {
    const { change } = open
    const { step, resolve } = present(this.pending.first, 'a step is pending')

    const settlement = this.resultIn(open, () => {
      this.beginStep(open, this.transcript.length)
      return settleEventually(() => step(change as Change))
    })
    if (settlement === undefined || this.movesToThread(speculation, open)) return false

    if ('error' in settlement) {
      const failAgain = (again: Change): unknown =>
        andThen(
          settleEventually(() => step(again)),
          errorTextOf,
        )
      this.stepFailure = settlement
      this.transcript.add(failAgain, errorTextOf(settlement))
      return true
    }

    this.pending.shift()
    this.transcript.add(step, settlement.result)
    resolve(settlement.result as never)
    return true
  }

  private conflict(speculation: Speculation): RunOperation | undefined {
    const error = new Rejected(
      'the transaction was rolled back, because its statements no longer give the same results: this member has probably lost the write lock for a moment',
      { code: 'conflict' },
    )

    // An earlier attempt may yet be applied. Once this one is applied instead, that is ruled out.
    if (this.isInDoubt) return this.emptyAttempt(speculation, { error })

    this.abort(error)
    return undefined
  }

  /** Ends a transaction that has no attempt in flight. Its waiting and later calls get the reason. */
  override abort(reason: Rejected): void {
    this.rejectCalls(reason)
    this.fail(reason)
  }

  override fail(reason: Failure): void {
    const isUnexpected = this.phase !== 'ended' && this.isInteractive
    super.fail(reason)
    if (isUnexpected) this.abortListener?.()
  }

  private rejectCalls(reason: unknown): void {
    this.aborted ??= { reason }
    this.isAbortSeen ||= this.pending.length > 0
    this.transcript.discard()

    this.beginning.reject(reason)
    for (let next = this.pending.shift(); next !== undefined; next = this.pending.shift()) next.reject(reason)
  }

  protected conclude(settlement: Settlement): void {
    if (!('error' in settlement)) return this.ending?.done.resolve()

    this.rejectCalls(settlement.error)

    // A step's error has done what a rollback behind it asks for.
    const isRolledBack = settlement === this.stepFailure && this.ending?.isCommit === false
    if (isRolledBack) this.ending?.done.resolve()
    else this.ending?.done.reject(settlement.error)
  }
}

function errorTextOf(settlement: Settlement): string | undefined {
  return 'error' in settlement ? String(settlement.error) : undefined
}
