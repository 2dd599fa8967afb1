import { present, Queue, Rejected } from '../../core/index.ts'
import type { OpenChange, RunOperation, Speculation } from '../../machine/index.ts'
import { withResolvers, type Resolvers } from '../../platform/with-resolvers.ts'
import { settle, TransactionJob, type JobParts, type Settlement } from './job.ts'
import type { OpenTransaction } from './transaction-source.ts'
import { Transcript } from './transcript.ts'

export interface InteractiveParts extends JobParts {
  /** Tells the scheduler that the program has asked for something. */
  readonly wake: () => void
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
export class InteractiveJob<Change> extends TransactionJob implements OpenTransaction<Change> {
  /** Has the stack of the call that began the transaction. */
  readonly origin: Error
  /** For how many milliseconds the job was open before it last had to wait. */
  openMs = 0
  readonly needsLock = true
  private readonly interactiveParts: InteractiveParts
  private readonly beginning: Resolvers<OpenTransaction<Change>> = withResolvers()
  private readonly pending = new Queue<PendingStep<Change>>()
  private readonly transcript = new Transcript<Change>()
  /** How the program has asked to end the transaction, and the promise that it has got. */
  private ending: { readonly isCommit: boolean; readonly done: Resolvers<void> } | undefined
  /** What the first of the pending steps has thrown. The program learns of it once that is confirmed. */
  private stepFailure: { readonly error: unknown } | undefined
  private aborted: { readonly reason: unknown } | undefined
  /** Whether the program has caused the abort, or has been told of it. */
  private isAbortSeen = false
  /** The last change in which the transcript's results were right. */
  private current: OpenChange | undefined

  constructor(parts: InteractiveParts, order: number, origin: Error) {
    super(parts, order)
    this.interactiveParts = parts
    this.origin = origin
  }

  /** Resolves when the transaction has its turn. */
  get begun(): Promise<OpenTransaction<Change>> {
    return this.beginning.promise
  }

  // What the program calls

  get isOpen(): boolean {
    return this.isInteractive && this.aborted === undefined
  }

  perform<Result>(step: (change: Change) => Result): Promise<Result> {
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

    this.abort(new Rejected('the transaction was rolled back', { code: 'aborted' }))
    this.isAbortSeen = true
    this.interactiveParts.wake()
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
    return this.pending.length > 0 || this.ending !== undefined
  }

  isOpenIn({ openChange }: Pick<Speculation, 'openChange'>): boolean {
    return openChange !== undefined && openChange === this.current
  }

  protected work(speculation: Speculation): RunOperation | undefined {
    this.beginning.resolve(this)

    const open = this.resume(speculation)
    if (open === undefined) return this.conflict(speculation)

    while (this.pending.length > 0 && this.stepFailure === undefined) this.takeNextStep(open)

    // Even an error and a rollback are confirmed, because the program may act on what it has seen.
    if (this.stepFailure !== undefined) return this.emptyAttempt(speculation, this.stepFailure)
    if (this.ending === undefined) return undefined
    if (this.ending.isCommit) return this.commitAttempt(speculation, undefined)
    return this.emptyAttempt(speculation, { result: undefined })
  }

  /** Returns the change with all steps so far, which it may have to make again. Returns undefined after a conflict. */
  private resume(speculation: Speculation): OpenChange | undefined {
    const { current } = this
    if (current !== undefined && current === speculation.openChange) return current

    const open = speculation.beginChange(this.inputsIn(speculation))
    // A storage that replicates pages allows steps that are not deterministic, so their results are always compared.
    const isSameState = current?.basis === open.basis && speculation.hasDeterministicSteps
    const isSame = this.transcript.repeat(open, isSameState, (position) => this.beginStep(position))
    if (!isSame) return undefined

    this.current = open
    return open
  }

  private takeNextStep({ change, writes }: OpenChange): void {
    const { step, resolve } = present(this.pending.first, 'a step is pending')
    this.beginStep(this.transcript.length)
    const settlement = settle(() => step(change as Change))

    if ('error' in settlement) {
      this.stepFailure = settlement
      this.transcript.add((again) => errorTextOf(settle(() => step(again))), errorTextOf(settlement), writes.size)
      return
    }

    this.pending.shift()
    this.transcript.add(step, settlement.result, writes.size)
    resolve(settlement.result as never)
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
  abort(reason: Rejected): void {
    this.rejectCalls(reason)
    this.fail(reason)
  }

  private rejectCalls(reason: unknown): void {
    this.aborted ??= { reason }
    this.isAbortSeen ||= this.pending.length > 0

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
