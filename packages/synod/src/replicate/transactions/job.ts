import { present, Rejected, Unknown, type Failure } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import type { CallIdentity, ChangeInputs, CommandOperation, RunOperation, Speculation } from '../../machine/index.ts'
import type { Proposer } from '../calls/proposer.ts'
import type { SentCommand } from '../execution/execution.ts'
import type { ExclusiveWork } from './exclusive-work.ts'

/** What a callback has returned or thrown. */
export type Settlement = { readonly result: unknown } | { readonly error: unknown }

/** Calls the user's code. A failure of the storage is not its error, and must stop the member. */
export function settle(call: () => unknown): Settlement {
  try {
    return { result: call() }
  } catch (error) {
    if (error instanceof StorageFailure) throw error
    return { error }
  }
}

/** Follows a job's attempts. */
export interface JobListener {
  /** Called inside the speculation, directly after the run of this attempt was made. */
  ran(attempt: number): void
  /** `attempt` is the one that was applied, or undefined if the job has failed. */
  ended(attempt: number | undefined): void
}

export interface JobParts {
  readonly proposer: Pick<Proposer, 'propose'>
  /** Gives the job to the scheduler, once the proposer has numbered it. */
  readonly enqueue: (job: TransactionJob) => void
  readonly now: () => number
  readonly seed: () => string
  /** The work to which the job belongs, if any. */
  readonly exclusive?: ExclusiveWork
}

/**
 * One transaction, from its call until its outcome. Each run that it makes is an _attempt_. All attempts have the same
 * number in the member's session, so at most one is applied, and the session then remembers which one.
 */
export abstract class TransactionJob {
  /** Jobs are numbered in the order of their calls. */
  readonly order: number
  /** It is `numbering` while the proposer has the job, and `open` while it is the one that the scheduler works on. */
  phase: 'numbering' | 'waiting' | 'open' | 'inFlight' | 'ended' = 'numbering'
  attempts = 0
  /** The run of the last attempt. */
  lastRun: RunOperation | undefined
  /** Whether the member has lost track of an attempt, which may have been applied, or may still be. */
  isInDoubt = false
  /** When its caller began to wait. */
  waitingSince: number
  protected readonly parts: JobParts
  private numbered: { readonly call: CallIdentity; readonly sent: SentCommand } | undefined
  /** What the caller gets if an attempt is applied, by the attempt's number. */
  private readonly settlements: Settlement[] = []
  private listeners: JobListener[] | undefined
  /** Whether any attempt has had writes. */
  private hasWritten = false
  /** False once an attempt has had an effect that outlasts its draft. */
  private isRepeatable = true
  /** The failure of a job that was given up before it had a number. */
  private earlyFailure: Failure | undefined
  private time: number | undefined
  private seed: string | undefined
  /** The step that is running, and how many seeds it has drawn. */
  private step = 0
  private seedsOfStep = 0

  constructor(parts: JobParts, order: number) {
    this.parts = parts
    this.order = order
    this.waitingSince = parts.now()
  }

  /** Whether the job has ever run. */
  get hasBegun(): boolean {
    return this.time !== undefined
  }

  /** The exclusive work whose rules apply to the job. Undefined for an ordinary job. */
  get exclusive(): ExclusiveWork | undefined {
    const { exclusive } = this.parts
    return exclusive?.isCompleted === true ? undefined : exclusive
  }

  /** Whether the job may keep the scheduler waiting for its program. */
  abstract get isInteractive(): boolean

  /** Whether even the job's first attempt waits for the write lock. */
  abstract get needsLock(): boolean

  /** Whether the speculation's open change is this job's. */
  abstract isOpenIn(speculation: Pick<Speculation, 'openChange'>): boolean

  /** Whether `advance` has anything to do for an open job. */
  abstract get hasWork(): boolean

  /** Does the work that the program has asked for. Returns a run once the transaction is complete. */
  advance(speculation: Speculation): RunOperation | undefined {
    if (this.isRepeatable) return this.work(speculation)

    // The earlier attempt may yet be applied. Once this one is applied instead, that is ruled out.
    return this.emptyAttempt(speculation, { error: notRepeatable() })
  }

  protected abstract work(speculation: Speculation): RunOperation | undefined

  /** Gives the caller the job's outcome. */
  protected abstract conclude(settlement: Settlement): void

  // The job's way through the proposer

  submit(): void {
    this.parts.proposer.propose(null, { via: this, timeout: this.exclusive?.timeLimit }).then(
      (attempt) => this.end(attempt as number, this.settlements[attempt as number] ?? { result: undefined }),
      (failure: Failure) => this.end(undefined, { error: this.forCaller(failure) }),
    )
  }

  /** Called by the proposer, and again if the session has expired. Returns a size, for the proposer's limits. */
  send(call: CommandOperation, sent: SentCommand): number {
    this.numbered = { call, sent }
    // A run with the expired session would be void.
    this.lastRun = undefined

    if (this.earlyFailure === undefined) this.parts.enqueue(this)
    else sent.failed(this.earlyFailure)
    return 0
  }

  get call(): CallIdentity {
    return present(this.numbered, 'the job has a number').call
  }

  /** Ends the job with the outcome that the session has for it, or has it numbered again if the session has expired. */
  report(outcome: Parameters<SentCommand['applied']>[0]): void {
    const isLost = outcome === undefined && this.isInDoubt
    if (isLost) return this.fail(sessionExpired())

    this.phase = outcome === undefined ? 'numbering' : 'ended'
    this.numbered?.sent.applied(outcome, this.call.session)
  }

  /** Gives the job up. No attempt may be in flight. */
  fail(reason: Failure): void {
    if (this.phase === 'ended') return
    const failure = this.isInDoubt && reason instanceof Rejected ? inDoubt(reason) : reason

    if (this.phase === 'numbering') this.earlyFailure = failure
    else this.numbered?.sent.failed(failure)
    this.phase = 'ended'
  }

  /** Returns why the job's exclusive work allows it no attempt on the applied state, which has this stamp. */
  refusalAt(stamp: number): Rejected | undefined {
    const { exclusive } = this
    if (exclusive === undefined) return undefined

    exclusive.checkState(stamp)
    // The session has no outcome for the job, and the states on which its attempts were made are gone for good.
    if (exclusive.isOvertaken) this.isInDoubt = false
    return exclusive.refusal
  }

  /** Whatever became of a job that has written nothing, nothing was applied. */
  private forCaller(failure: Failure): Failure {
    if (this.hasWritten || !(failure instanceof Unknown)) return failure

    const code = failure.detail.code === 'stopping' ? 'stopping' : 'no-leader'
    return new Rejected('the transaction has changed nothing, and its reads could not be confirmed', { code }, failure)
  }

  private end(attempt: number | undefined, settlement: Settlement): void {
    this.phase = 'ended'
    this.conclude(settlement)
    for (const listener of this.listeners ?? []) listener.ended(attempt)
    this.listeners = undefined
  }

  listen(listener: JobListener): void {
    this.listeners ??= []
    this.listeners.push(listener)
  }

  // Making attempts

  /** Every attempt gets the same time and the same random numbers, so that its results can be the same too. */
  protected inputsIn(speculation: Speculation): ChangeInputs {
    this.time ??= speculation.time
    return { now: this.time, seed: () => this.nextSeed() }
  }

  protected beginStep(step: number): void {
    this.step = step
    this.seedsOfStep = 0
  }

  private nextSeed(): string {
    this.seed ??= this.parts.seed()
    this.seedsOfStep++
    return `${this.seed} ${this.step} ${this.seedsOfStep}`
  }

  /** Makes an attempt of the open change. If the storage refuses that, the attempt only confirms the error. */
  protected commitAttempt(speculation: Speculation, result: unknown): RunOperation {
    // The work is about to fail, and its caller would not expect this change.
    const { exclusive } = this
    if (exclusive !== undefined && this.parts.now() > exclusive.deadline)
      return this.emptyAttempt(speculation, { error: exclusive.tooSlow() })

    const attempt = this.attempts + 1
    const change = speculation.openChange?.change
    const committed = settle(() => speculation.commitChange(this.call, attempt))
    if ('error' in committed) return this.emptyAttempt(speculation, committed)

    this.isRepeatable = change?.isRepeatable !== false
    return this.noteAttempt(committed.result as RunOperation, { result })
  }

  /** Makes an attempt that writes nothing. It confirms that the state on which the settlement rests has existed. */
  protected emptyAttempt(speculation: Speculation, settlement: Settlement): RunOperation {
    speculation.rollBackChange()
    return this.noteAttempt(speculation.emptyRun(this.call, this.attempts + 1), settlement)
  }

  private noteAttempt(run: RunOperation, settlement: Settlement): RunOperation {
    this.attempts++
    this.settlements[this.attempts] = settlement
    this.lastRun = run
    this.hasWritten ||= run.writes !== '' || run.pages !== undefined
    this.exclusive?.noteRun(run.stamp)

    for (const listener of this.listeners ?? []) listener.ran(this.attempts)
    return run
  }
}

/** A transaction that is one function. Its caller sees no result before the commit, so it can simply run again. */
export class SingleWrite<Change> extends TransactionJob {
  readonly isInteractive = false
  readonly hasWork = true
  readonly needsLock: boolean
  private readonly write: (change: Change) => unknown
  protected readonly conclude: (settlement: Settlement) => void

  constructor(
    parts: JobParts,
    order: number,
    { work, needsLock }: { readonly work: (change: Change) => unknown; readonly needsLock: boolean },
    conclude: (settlement: Settlement) => void,
  ) {
    super(parts, order)
    this.write = work
    this.needsLock = needsLock
    this.conclude = conclude
  }

  isOpenIn(): boolean {
    return false
  }

  protected work(speculation: Speculation): RunOperation {
    const { change } = speculation.beginChange(this.inputsIn(speculation))
    this.beginStep(0)

    const settlement = settle(() => this.write(change as Change))
    if ('error' in settlement) return this.emptyAttempt(speculation, settlement)
    return this.commitAttempt(speculation, settlement.result)
  }
}

function inDoubt({ message, detail }: Rejected): Unknown {
  const code = detail.code === 'stopping' ? 'stopping' : 'timeout'
  return new Unknown(`the transaction may have been committed, or may still be: ${message}`, { code })
}

function notRepeatable(): Rejected {
  return new Rejected(
    'the transaction was rolled back, because this member has lost the write lock for a moment, and a transaction ' +
      'that changes temporary objects cannot be repeated: create them again, and run it again',
    { code: 'conflict' },
  )
}

function sessionExpired(): Unknown {
  return new Unknown('the session expired before the outcome arrived: the transaction may have been committed', {
    code: 'forgotten',
  })
}
