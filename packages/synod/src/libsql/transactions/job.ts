import { andThen, isPending, orElse, type Eventual } from '../../platform/eventual.ts'
import { present, Rejected, Unknown, type Failure } from '../../core/index.ts'
import { StorageFailure } from '../../machine/index.ts'
import type {
  CallIdentity,
  ChangeInputs,
  MachineState,
  OpenChange,
  Outcome,
  RunOperation,
  Speculation,
} from '../../machine/index.ts'
import type { Proposer } from '../../replicate/calls/proposer.ts'
import type { SentCommand } from '../../replicate/execution/execution.ts'
import type { ExclusiveWork } from './exclusive-work.ts'
import type { QuickWrites } from './quick-writes.ts'
import type { Portable, WriteKind, WritePlan } from './transaction-source.ts'

/** What a callback has returned or thrown. */
export type Settlement = { readonly result: unknown } | { readonly error: unknown }

/** Calls the user's code. A failure of the storage is not its error, and must stop the member. */
export function settle(call: () => unknown): Settlement {
  try {
    return { result: call() }
  } catch (error) {
    return failedWith(error)
  }
}

/** Like `settle`, for code that may return a promise. */
export function settleEventually(call: () => unknown): Eventual<Settlement> {
  return orElse<Settlement>(() => andThen(call(), (result) => ({ result })), failedWith)
}

function failedWith(error: unknown): Settlement {
  if (error instanceof StorageFailure) throw error
  return { error }
}

/** Work on a change that has returned a promise. */
interface Awaited {
  readonly open: OpenChange
  readonly began: number
  /** Undefined until the promise has settled. */
  settlement: Settlement | undefined
}

/** The number of the attempts that the leader makes. The member's own are numbered from 1. */
const leadersAttempt = 0

/**
 * The `order` of another member's write, and of a job whose caller awaits each of its calls. Such a job may pass others.
 * The ordered jobs are numbered from 1, so no read holds it back.
 */
export const unordered = 0

/** Gets a job's outcome. */
type Recipient = Pick<SentCommand, 'applied' | 'failed'>

/** Follows a job's attempts. */
export interface JobListener {
  /** Called while the storage shows the state directly after this attempt, which was begun after `listen`. */
  ran(attempt: number): void
  /** Called when the job has gone to the leader. `ran` follows before any later job's run is applied. */
  forwarded(): void
  /** Called as soon as the member knows that this attempt is applied. By the time of `ended`, later jobs may be too. */
  applied(attempt: number): void
  /** `attempt` is the one that was applied, or undefined if the job has failed. */
  ended(attempt: number | undefined): void
}

export interface JobParts {
  readonly proposer: Pick<Proposer, 'propose'>
  /** Gives the job to the scheduler, once the proposer has numbered it. */
  readonly enqueue: (job: TransactionJob) => void
  /** Tells the scheduler that the job can go on. */
  readonly wake: () => void
  /** Returns undefined if the member has no state yet. */
  readonly assess: (plan: Pick<WritePlan<never>, 'assess'>) => WriteKind | undefined
  /** Whether the member serves calls, and reaches a quorum. */
  readonly hasQuorum: () => boolean
  /** Why the member takes no calls, once it has stopped. */
  readonly refusal: () => Rejected | undefined
  readonly quickWrites: QuickWrites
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
  /** Jobs are numbered in the order of their calls, unless they are `unordered`. */
  readonly order: number
  /** It is `numbering` while the proposer has the job, and `open` while it is the one that the scheduler works on. */
  phase: 'numbering' | 'waiting' | 'open' | 'inFlight' | 'forwarded' | 'ended' = 'numbering'
  attempts = 0
  /** How often the job was sent to a leader. */
  forwardings = 0
  /** For how many milliseconds the job was open before it last had to wait. */
  openMs = 0
  /** The last `runningItem` that the scheduler has seen, and for how long the job had been open when that first ran. */
  timedWrite: { readonly item: unknown; readonly sinceMs: number } = { item: undefined, sinceMs: 0 }
  /** The run of the last attempt. */
  lastRun: RunOperation | undefined
  /** Whether the member has lost track of an attempt, which may have been applied, or may still be. */
  isInDoubt = false
  /** Whether any attempt with writes has left the member. The parts of a run do not count, because they apply nothing. */
  hasWritten = false
  /** When its caller began to wait. */
  waitingSince: number
  protected readonly parts: JobParts
  /** Whether a statement has proved too slow for the member's own thread. */
  protected hasProvedSlow = false
  private numbered: { readonly call: CallIdentity; readonly sent: Recipient } | undefined
  private awaited: Awaited | undefined
  /** What the caller gets if an attempt is applied, by the attempt's number. */
  private readonly settlements: Settlement[] = []
  /** The `whenApplied` of each attempt's change. */
  private readonly whenApplied: ((() => void) | undefined)[] = []
  private listeners: JobListener[] | undefined
  /** How many of them were there when the job was first forwarded. */
  private earlyListeners = 0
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

  get isOrdered(): boolean {
    return this.order !== unordered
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

  /** Whether an attempt may have been applied without this job's knowledge. */
  get mayBeDecided(): boolean {
    return this.attempts > 0 || this.forwardings > 0
  }

  /** Describes the job to the leader, if that may run it. */
  get portable(): Portable | undefined {
    return undefined
  }

  /** Whether it is a single write that runs on another thread. */
  get mayBeSlow(): boolean {
    return false
  }

  /** Whether it should first wait for the end of the tick, because further writes may join it. */
  get gathers(): boolean {
    return false
  }

  /** Whether the job waits for a statement on another thread. */
  get isRunning(): boolean {
    return this.awaited !== undefined && this.awaited.settlement === undefined
  }

  /** When that statement began. */
  get runningSince(): number | undefined {
    return this.isRunning ? this.awaited?.began : undefined
  }

  /** Whether its caller has withdrawn that statement. A new attempt would leave it out. */
  get isRunningInVain(): boolean {
    return false
  }

  /** Stands for the write of a group to which that statement belongs. Undefined for any other job. */
  get runningItem(): unknown {
    return undefined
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
      (answer) => this.endWithAttempt(attemptOf(answer)),
      (failure: Failure) => this.end(undefined, { error: this.forCaller(failure) }),
    )
  }

  private endWithAttempt(attempt: number): void {
    this.end(attempt, this.settlements[attempt] ?? { result: undefined })
  }

  /** Called by the proposer, and again if the session has expired. Returns a size, for the proposer's limits. */
  send(call: CallIdentity, sent: Recipient): number {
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
  report(outcome: Outcome | undefined): void {
    this.takeOutcome(outcome)
    this.announceApplied(outcome)
  }

  /** Like `report`, directly after the leader's run was applied. */
  reportAtOnce(outcome: Outcome | undefined): void {
    this.takeOutcome(outcome)
    for (const listener of this.listeners?.slice(0, this.earlyListeners) ?? []) listener.ran(leadersAttempt)
    this.announceApplied(outcome)
  }

  private takeOutcome(outcome: Outcome | undefined): void {
    const isLost = outcome === undefined && this.isInDoubt
    if (isLost) return this.fail(sessionExpired())

    // The leader wraps its answer in an array. The client's later jobs depend on it, so it cannot wait for a promise.
    const answer = outcome?.type === 'answer' ? outcome.answer : undefined
    if (Array.isArray(answer)) this.settlements[leadersAttempt] = settle(() => this.resultOfAnswer(answer[0]))
    if (typeof answer === 'number') this.whenApplied[answer]?.()

    this.phase = outcome === undefined ? 'numbering' : 'ended'
    this.numbered?.sent.applied(outcome, this.call.session)
  }

  /**
   * Tells the listeners if this state has one of the job's attempts. A job that has lost track of its attempt otherwise
   * finds that out only at the front of the scheduler's queue.
   */
  announceIfApplied(state: Pick<MachineState, 'isNew' | 'sessions'>): void {
    const awaitsOutcome = this.phase !== 'numbering' && this.phase !== 'ended'
    const isDecided = awaitsOutcome && this.mayBeDecided && !state.isNew(this.call)
    if (isDecided) this.announceApplied(state.sessions.outcomeOf(this.call))
  }

  private announceApplied(outcome: Outcome | undefined): void {
    if (outcome?.type !== 'answer') return
    for (const listener of this.listeners ?? []) listener.applied(attemptOf(outcome.answer))
  }

  protected resultOfAnswer(_answer: unknown): unknown {
    return undefined
  }

  /** Called when the job is sent to the leader. */
  forwarded(): void {
    if (this.forwardings++ === 0) this.earlyListeners = this.listeners?.length ?? 0
    this.phase = 'forwarded'
    this.isInDoubt = true
    this.hasWritten = true

    for (const listener of this.listeners?.slice(0, this.earlyListeners) ?? []) listener.forwarded()
  }

  /**
   * Lets the write that is running fail, and returns true if the job needs another attempt: for the other writes of its
   * group, or because it is in doubt. Otherwise `abort` must follow.
   */
  withdrawRunning(_reason: Rejected): boolean {
    return false
  }

  /** Ends a job that is open. */
  abort(reason: Rejected): void {
    this.fail(reason)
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

    const problem = 'the transaction has changed nothing, and its reads could not be confirmed'
    if (failure.detail.code !== 'stopping') return new Rejected(problem, { code: 'no-leader' }, failure)

    const reason = this.parts.refusal()
    return new Rejected(reason === undefined ? problem : `${problem}: ${reason.message}`, { code: 'stopping' }, failure)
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
  protected inputsIn(speculation: Speculation, mayBeSlow: boolean): ChangeInputs {
    this.time ??= speculation.time

    const usesThread = mayBeSlow || this.hasProvedSlow || this.exclusive !== undefined
    return { now: this.time, seed: () => this.nextSeed(), mayBeSlow: usesThread }
  }

  /** Rolls the change back if it cannot go on without a thread, and returns true then. The job's next change gets one. */
  protected movesToThread(speculation: Speculation, { change }: OpenChange): boolean {
    if (change.needsThread !== true) return false

    speculation.rollBackChange()
    this.hasProvedSlow = true
    return true
  }

  /** The change of the work whose result `resultIn` has yet to return. */
  protected get awaitedChange(): OpenChange | undefined {
    return this.awaited?.open
  }

  /**
   * Returns the result of `work`. If that is a promise, it returns undefined, and wakes the scheduler later. The next
   * call for the same change then returns the result, without calling its own `work`.
   */
  protected resultIn<Result extends object>(open: OpenChange, work: () => Eventual<Result>): Result | undefined {
    if (this.awaited?.open === open) return this.takeAwaited() as Result | undefined
    this.awaited = undefined

    const result = work()
    if (!isPending(result)) return result

    const began = this.parts.now()
    const awaited: Awaited = { open, began, settlement: undefined }
    const ended = (settlement: Settlement): void => {
      const now = this.parts.now()
      this.exclusive?.noteStatements(now - began, now)

      awaited.settlement = settlement
      this.parts.wake()
    }

    this.awaited = awaited
    result.then(
      (value) => ended({ result: value }),
      (error: unknown) => ended({ error }),
    )
    return undefined
  }

  /** Gives up the work that is running, so that the job starts again. */
  forgetAwaited(): void {
    this.awaited = undefined
  }

  private takeAwaited(): unknown {
    const settlement = this.awaited?.settlement
    if (settlement === undefined) return undefined

    this.awaited = undefined
    if ('error' in settlement) throw settlement.error
    return settlement.result
  }

  protected beginStep({ change }: OpenChange, step: number): void {
    change.beginStep?.()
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
    const committed = settle(() => speculation.commitChange(this.call, () => attempt))
    if ('error' in committed) return this.emptyAttempt(speculation, committed)

    this.isRepeatable = change?.isRepeatable !== false
    this.whenApplied[attempt] = change?.whenApplied
    return this.noteAttempt(committed.result as RunOperation, { result })
  }

  /** Makes an attempt that writes nothing. It confirms that the state on which the settlement rests has existed. */
  protected emptyAttempt(speculation: Speculation, settlement: Settlement): RunOperation {
    speculation.rollBackChange()
    return this.noteAttempt(speculation.emptyRun(this.call, this.attempts + 1), settlement)
  }

  protected noteAttempt(run: RunOperation, settlement: Settlement): RunOperation {
    this.attempts++
    this.settlements[this.attempts] = settlement
    this.lastRun = run
    this.exclusive?.noteRun(run.stamp)

    for (const listener of this.listeners ?? []) listener.ran(this.attempts)
    return run
  }
}

/** The answer of a member's own run is the number of its attempt. */
function attemptOf(answer: unknown): number {
  return typeof answer === 'number' ? answer : leadersAttempt
}

/** Whether this is the outcome of a run that the leader has made of a forwarded write. */
export function isLeadersOutcome(outcome: Outcome | undefined): boolean {
  return outcome?.type === 'answer' && attemptOf(outcome.answer) === leadersAttempt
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
