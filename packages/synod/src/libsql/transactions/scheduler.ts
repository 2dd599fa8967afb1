/**
 * Runs this member's transactions one at a time, in the order of its queue, or forwards them. README.md explains the terms.
 *
 * Whenever something may have changed, `advance` takes these steps:
 *
 * 1. It ends the jobs that cannot go on: those past a time limit, and those whose outcome has turned up.
 * 2. It lets the open job work, and then the waiting ones, for as long as they are complete at once.
 * 3. It asks for the write lock, or passes it on.
 * 4. It gives the leader those waiting jobs that can do without the lock.
 *
 * @module
 */
import { membersOf, Rejected, type Failure, type Logger } from '../../core/index.ts'
import { WaitMeter } from '../../platform/wait-meter.ts'
import { usualCommandRules, type ReplicatedMachine, type RunOperation, type Speculation } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../../replicate/base/alarm.ts'
import type { ClusterClock } from '../../replicate/base/cluster-clock.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'
import type { MemberHost } from '../../replicate/base/member-host.ts'
import type { Signals } from '../../replicate/base/signals.ts'
import { firstStampFrom } from '../../replicate/base/stamps.ts'
import type { ReplicaState } from '../../replicate/base/states.ts'
import { isRetryable } from '../../replicate/calls/proposer.ts'
import type { Transitions } from '../../replicate/transitions.ts'
import { AttemptChain } from './attempt-chain.ts'
import { Forwarding } from './forwarding.ts'
import { GuestJob } from './guests.ts'
import { InteractiveJob } from './interactive-job.ts'
import { JobQueue } from './job-queue.ts'
import type { TransactionJob } from './job.ts'
import { LockTurns } from './lock-turns.ts'
import { OwnLock, type LockTerms } from './own-lock.ts'
import type { ReadOrder } from './read-order.ts'

/** How long a transaction may be open, in milliseconds. */
export interface TimeLimits {
  /** The limit while another writer waits, on any member. */
  readonly contended: number
  /** The limit otherwise. It is not below the other one. */
  readonly uncontended: number
  /** The limit of a single write on a thread, and of one step of a transaction there. By default, there is none. */
  readonly statement?: number
}

export interface SchedulerParts {
  readonly member: LocalMember
  readonly machine: Pick<ReplicatedMachine, 'state' | 'canSpeculate' | 'speculate' | 'endSpeculation' | 'partOfDraft'>
  readonly host: Pick<MemberHost, 'seed'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly transitions: Pick<Transitions, 'obstacle'>
  readonly readOrder: Pick<ReadOrder, 'holdsBack'>
  readonly log: Logger
  /** Whether the member has caught up, and reaches a quorum. */
  readonly isReady: () => boolean
  readonly timeLimits: TimeLimits
  /** How long a job waits for a quorum. */
  readonly timeout: number
  /** Called inside the member at the end of each `advance`. */
  readonly advanced: () => void
}

/** How long jobs may work before the member gets to send their runs, and to serve its peers. */
const timeSliceMs = 10
/** How long an idle member keeps a lock that nobody else wants. A program's next transaction often follows at once. */
const lingerMs = 5
/** How often a slow statement may run in a row, while its member does not get to respond to its peers. */
const consecutiveRunsMax = 3
/** How often to check whether a busy storage has become ready. */
const busyMs = 2
/** After this time, a write on a thread gets a ticket with its time limit. Other members' reads then stop waiting for it. */
const slowWriteMs = 100
/** A guest on a thread is returned after this time. Its caller may have gone, which only its own member can tell. */
const guestMs = 250
/** How often to check whether a statement on a thread is still wanted. */
const runningReviewMs = 100
/** This many of the waiting jobs are considered for forwarding at a time. */
const forwardedMax = 256

export class Scheduler {
  readonly lock: OwnLock
  readonly chain: AttemptChain
  readonly forwarding: Forwarding
  /** Measures the jobs that still wait at the end of an `advance`. */
  readonly queueMeter: WaitMeter
  /** While this is set, the member keeps the lock, for work that has this time limit. */
  exclusiveLimit: number | undefined
  /** Whether that work's program has lost the lock before, perhaps because it blocks the member by itself. */
  wasExclusiveInterrupted = false
  /** Once this is set, no transaction stays open, and the lock is released as soon as possible. */
  isClosing = false
  private readonly parts: SchedulerParts
  private readonly member: LocalMember
  private readonly alarm: Alarm
  private readonly waiting = new JobQueue()
  private readonly turns: LockTurns
  private open: TransactionJob | undefined
  private openSince = 0
  private lastStamp: number
  /** When the current time slice ends. Undefined if no job has worked since the member's last tick. */
  private sliceEnd: number | undefined
  /** The longest that the jobs have blocked the member, if that was long enough to make it look dead. Otherwise 0. */
  private slowMs = 0
  /** When the member last had a job, or one of its runs in flight. */
  private busyAt = -Infinity
  /** Whether that was so after the last `advance`. The last run may have landed long after that. */
  private wasBusy = false
  /** Until then, the leader keeps a lock that nobody else wants, because another slow guest is likely to need it. */
  private keepsLockUntil = -Infinity
  /** When the cluster was last seen to work, and the stamp at that time. */
  private contactAt = -Infinity
  private contactStamp = 0
  /** After a failure, the lock is left alone until this time. */
  private lockRetryAt = 0
  /** The jobs that wait for the next tick. */
  private readonly gathering = new Set<TransactionJob>()
  /** The ordered jobs go to the leader only after a tick, because the callers of the last ones may be about to add more. */
  private bundleStage: 'none' | 'gathering' | 'due' = 'none'

  constructor(parts: SchedulerParts) {
    const { member, machine, host, state, signals } = parts
    this.parts = parts
    this.member = member
    this.alarm = member.alarm(() => member.enter(() => this.advance()))
    this.queueMeter = new WaitMeter(member.now)
    this.lastStamp = firstStampFrom(host.seed())
    this.chain = new AttemptChain({ member, machine, landed: this.wake })
    this.lock = new OwnLock({
      member,
      machine: machine.state,
      firstId: this.lastStamp,
      landed: (failure) => this.lockLanded(failure),
    })

    this.turns = new LockTurns({
      member,
      machine: machine.state,
      lock: this.lock,
      waiting: this.waiting,
      transactionLimit: parts.timeLimits.contended,
    })
    for (const signal of [signals.applied, signals.replaced]) signal.on(() => this.turns.watchHolder())

    this.forwarding = new Forwarding({
      member,
      machine: machine.state,
      isReady: parts.isReady,
      requeue: (jobs) => {
        this.queueFirst(jobs)
        this.wake()
      },
    })

    const wakeIfActive = (): void => {
      if (!this.isIdle || this.exclusiveLimit !== undefined || this.lock.isInvolved) this.wake()
    }
    for (const signal of [
      state.changed,
      signals.statusChanged,
      signals.clockChecked,
      signals.applied,
      signals.replaced,
    ])
      signal.on(wakeIfActive)

    signals.ticked.on(() => {
      if (this.sliceEnd !== undefined && this.hasWork) this.wake()
      this.sliceEnd = undefined

      if (this.gathering.size > 0 || this.bundleStage === 'gathering') this.wake()
      this.gathering.clear()
      if (this.bundleStage === 'gathering') this.bundleStage = 'due'
    })
    wakeIfActive()
  }

  readonly wake = (): void => this.alarm.soon()

  add(job: TransactionJob): void {
    job.phase = 'waiting'
    this.waiting.push(job)
    if (job.gathers) this.gathering.add(job)
    this.wake()
  }

  get isIdle(): boolean {
    const { chain, forwarding } = this
    return this.open === undefined && this.waiting.length === 0 && chain.isEmpty && !chain.isBroken && forwarding.isIdle
  }

  /** Whether the waiting jobs wait for the program of a transaction, or for another member's slow write. */
  get isObstructed(): boolean {
    return this.open?.isInteractive === true || this.lock.isHeldForTransaction
  }

  /** Whether only a call or a step of the program can give the scheduler more to do. */
  get waitsForProgram(): boolean {
    return this.chain.isEmpty && !this.hasWork && this.open?.isRunning !== true
  }

  /**
   * The job that is being worked on, for how many milliseconds it has been open, and whether it is a transaction. A guest
   * does not count, because it ends soon, and its own member would run it again if it were stopped.
   */
  get openJob(): { readonly job: TransactionJob; readonly ms: number; readonly isTransaction: boolean } | undefined {
    const { open: job } = this
    if (job?.phase !== 'open' || job instanceof GuestJob) return undefined

    return { job, ms: job.openMs + this.member.now() - this.openSince, isTransaction: job instanceof InteractiveJob }
  }

  get waitsForLock(): boolean {
    return !this.lock.isHeld && (this.waiting.length > 0 || this.exclusiveLimit !== undefined)
  }

  private get hasWork(): boolean {
    return this.open === undefined ? this.waiting.length > 0 : this.open.hasWork
  }

  /** Whether the cluster and this member are able to run transactions. */
  get canServe(): boolean {
    const { state, machine } = this.parts
    return state.allows.calls && machine.state.version > 0
  }

  get hasQuorum(): boolean {
    return this.canServe && this.parts.isReady()
  }

  private advance(): void {
    const now = this.member.now()
    this.isClosing ||= this.parts.state.name === 'closing'
    if (!this.isIdle || this.wasBusy) this.busyAt = now

    this.reviewOpen(now)
    if (this.chain.isBroken && this.chain.isEmpty) this.queueFirst(this.chain.restart())
    this.forwarding.review(now)
    this.reviewWaiting(now)

    this.workIfPossible(now)
    if (this.open === undefined && this.chain.isEmpty && !this.isDraftAwaited) this.parts.machine.endSpeculation()

    // The request for the lock goes ahead of a large run's parts.
    this.reviewLock(now)
    this.chain.sendParts()
    this.forwardIfDue()
    if (this.gathering.size > 0) this.member.requestTick()

    this.wasBusy = !this.isIdle
    this.queueMeter.waiting = this.waiting.length

    this.alarm.at(this.forwarding.deadline)
    if (this.open?.isRunning === true) this.alarm.at(now + runningReviewMs)
    if (this.waiting.length > 0) this.alarm.at(now + retryMs)
    this.parts.advanced()
  }

  // 1. Jobs that cannot go on

  private reviewOpen(now: number): void {
    if (this.open?.phase === 'open') this.stopIfDue(this.open, now)

    const job = this.open
    if (job === undefined) return

    if (job.phase !== 'open') {
      // The job has left no run, so the leader would count its time against the next one.
      this.closeOpen()
      this.lock.renew()
    } else if (this.chain.isBroken || !this.mayWrite(job)) {
      // What the job has seen may be lost. It waits until it can check that, and its time limit waits too.
      job.openMs += now - this.openSince
      job.waitingSince = now
      this.open = undefined
      this.queueFirst([job])
    }
  }

  private stopIfDue(job: TransactionJob, now: number): void {
    const refusal = job.refusalAt(this.parts.machine.state.stamp)
    if (refusal !== undefined) return job.abort(refusal)
    if (this.isClosing && job.isInteractive) return job.abort(closed())
    if (job.isRunningInVain) return this.restartOpen(job)

    // Exclusive work has a limit only as a whole.
    if (this.exclusiveLimit !== undefined) return

    const openMs = job.openMs + now - this.openSince
    if (job instanceof InteractiveJob) this.stopTransactionIfOverdue(job, openMs, now)
    else if (job.isRunning) this.stopWriteIfOverdue(job, openMs)
  }

  private stopWriteIfOverdue(job: TransactionJob, openMs: number): void {
    // Each write of a group has the whole limit, which the leader must then allow again too.
    const item = job.runningItem
    if (item !== undefined && item !== job.timedWrite.item) {
      job.timedWrite = { item, sinceMs: openMs }
      if (this.lock.hasTimeLimit) this.lock.renew()
    }

    const timeLimit = job instanceof GuestJob ? guestMs : (this.parts.timeLimits.statement ?? Infinity)
    if (openMs - job.timedWrite.sinceMs >= timeLimit) this.stopOpen(slowStatement('write', timeLimit))
  }

  private stopTransactionIfOverdue(job: InteractiveJob<unknown>, openMs: number, now: number): void {
    const { contended, uncontended, statement = Infinity } = this.parts.timeLimits
    if (now - (job.runningSince ?? now) >= statement) return job.abort(slowStatement('transaction', statement))

    const delaysWriters = this.lock.isContended || this.next() !== undefined
    const timeLimit = delaysWriters ? contended : uncontended
    if (openMs < timeLimit) return this.alarm.at(now + Math.ceil(timeLimit - openMs))

    const condition = timeLimit < uncontended ? ', and another writer waited' : ''
    const problem = `a transaction was rolled back, because it was open for more than ${timeLimit} ms${condition}`
    const advice =
      'its statements fail until you call `rollback` or run ROLLBACK. End it sooner, write through the transaction and ' +
      'not its client, or raise `transactionTimeLimit`'
    this.parts.log.warn(problem, { began: job.origin.stack })
    job.abort(new Rejected(`${problem}: ${advice}`, { code: 'too-slow' }, job.origin))
    this.waiting.reorderAfterTimeLimit()
  }

  /** Ends the open job with this reason. Of a group, only the write that is running fails. */
  stopOpen(reason: Rejected): void {
    const job = this.open
    if (job?.phase !== 'open') return

    if (job.withdrawRunning(reason)) this.restartOpen(job)
    else job.abort(reason)
  }

  /** Lets a job start again without the write that it has withdrawn, and with the whole time limit. */
  private restartOpen(job: TransactionJob): void {
    job.forgetAwaited()
    job.openMs = 0
    job.timedWrite = { item: undefined, sinceMs: 0 }
    this.open = undefined
    this.lock.renew()
    this.queueFirst([job])
  }

  /** Puts these jobs ahead of the waiting ones. */
  private queueFirst(jobs: readonly TransactionJob[]): void {
    for (const job of jobs) if (job.phase === 'open') job.phase = 'waiting'
    this.waiting.putFirst(jobs)
  }

  private reviewWaiting(now: number): void {
    const { machine, timeout } = this.parts
    const { stamp } = machine.state
    if (stamp !== this.contactStamp || this.hasQuorum) this.contactAt = now
    this.contactStamp = stamp

    // A job may wait for other transactions indefinitely. Only the time without a quorum counts toward its timeout.
    for (let job = this.next(); job !== undefined; job = this.next()) {
      // Exclusive work has a limit of its own. Its migration may block the peers for longer than the timeout.
      if (job.exclusive !== undefined) return
      if (now - Math.max(job.waitingSince, this.contactAt) < timeout) return
      job.fail(this.timedOut())
    }
  }

  /** Returns the first waiting job, after it has removed those that need no more work. */
  private next(): TransactionJob | undefined {
    const { state } = this.parts.machine

    for (let job = this.waiting.first; job !== undefined; job = this.waiting.first) {
      // An attempt that was given up for lost may have been applied after all, and must not be made again.
      const isDecided = job.phase === 'waiting' && job.mayBeDecided && !state.isNew(job.call)
      if (isDecided) job.report(state.sessions.outcomeOf(job.call))
      if (job.phase === 'waiting' && this.isClosing && job.isInteractive) job.fail(closed())

      const refusal = job.phase === 'waiting' ? job.refusalAt(state.stamp) : undefined
      if (refusal !== undefined) job.fail(refusal)

      if (job.phase === 'waiting') return job
      this.waiting.shift()
    }
    return undefined
  }

  private timedOut(): Rejected {
    const why = this.parts.transitions.obstacle ?? 'this member reaches no quorum, or has not caught up'
    return new Rejected(`timed out: ${why}`, { code: 'no-leader' })
  }

  // 2. Working

  /** Whether the job's run can be applied, as far as the write lock goes. */
  private mayWrite(job: TransactionJob): boolean {
    if (this.lock.isHeld) return true
    if (!this.lock.isFree || this.exclusiveLimit !== undefined) return false

    // A single write loses only time if its run is void, so its first attempt does without the lock.
    return this.isAlone || (!job.needsLock && job.attempts === 0)
  }

  private get isAlone(): boolean {
    return membersOf(this.member.status.membership).length === 1
  }

  /** Whether the draft has the work of the first waiting job, as it has after a failover. */
  private get isDraftAwaited(): boolean {
    const job = this.next()
    return job !== undefined && (this.heldRunOf(job) !== undefined || job.isOpenIn(this.speculation))
  }

  private get speculation(): Speculation {
    return this.parts.machine.state.speculation
  }

  /** Returns the job's last run if the draft still has it, and it can follow the runs in flight. */
  private heldRunOf({ lastRun }: TransactionJob): RunOperation | undefined {
    const basis = this.chain.runs.at(-1)?.stamp ?? this.parts.machine.state.stamp
    return lastRun?.basis === basis && this.speculation.holds(lastRun) ? lastRun : undefined
  }

  /** Proposes lost runs again as they are, for as long as their basis is unchanged. */
  private proposeHeldRuns(): void {
    for (let job = this.runnable(); job !== undefined && job !== this.open; job = this.runnable()) {
      const run = this.heldRunOf(job)
      if (run === undefined) return

      this.waiting.shift()
      this.chain.propose(job, run)
    }
  }

  /** Returns the job that may work now, unless it has to wait until the storage takes another change. */
  private workable(): TransactionJob | undefined {
    const job = this.runnable()
    if (job === undefined || job.isOpenIn(this.speculation)) return job

    return this.parts.machine.state.recorder?.pages?.canBeginChange === false ? undefined : job
  }

  /** Returns the job whose turn it is. */
  private runnable(): TransactionJob | undefined {
    if (this.chain.isBroken || !this.chain.hasCapacity) return undefined
    if (this.open !== undefined) return this.open.hasWork ? this.open : undefined

    const job = this.next()
    if (job === undefined || this.isHeldBack(job) || this.reliesOnLeader(job)) return undefined
    return this.mayWrite(job) && !this.mustPassLockOn ? job : undefined
  }

  private isHeldBack(job: TransactionJob): boolean {
    return this.gathering.has(job) || (job.attempts === 0 && this.parts.readOrder.holdsBack(job))
  }

  private workIfPossible(now: number): void {
    const { machine, clock } = this.parts
    this.reviewTurn()
    if (this.runnable() === undefined) return
    if (!this.canServe || !clock.read()) return this.alarm.at(now + retryMs)

    this.proposeHeldRuns()
    if (this.runnable() === undefined) return
    if (this.chain.isEmpty && this.open === undefined && !this.isDraftAwaited) machine.endSpeculation()
    if (!machine.canSpeculate || this.workable() === undefined) return this.alarm.at(now + busyMs)

    // A program that awaits only its statements never returns to the event loop by itself.
    this.sliceEnd ??= now + timeSliceMs
    if (now < this.sliceEnd) this.speculate(now)
    if (this.runnable() !== undefined) this.member.requestTick()
  }

  private speculate(began: number): void {
    const { member, machine, clock } = this.parts
    const rules = usualCommandRules
    const nextSeed = (): string => this.parts.host.seed()
    const maker = { inFlight: this.chain.runs, time: clock.reading, rules, nextStamp: this.nextStamp, nextSeed }
    const hasEntered = machine.speculate(maker, (speculation) => this.work(speculation))
    if (!hasEntered) this.chain.isBroken = true

    const tookMs = member.now() - began
    if (tookMs >= member.electionTimeout / 2) this.slowMs = Math.max(this.slowMs, Math.ceil(tookMs))
  }

  private readonly nextStamp = (): number => ++this.lastStamp

  private work(speculation: Speculation): void {
    for (let job = this.workable(); job !== undefined; job = this.workable()) {
      if (job !== this.open) this.begin(job, speculation)

      const advanceBegan = this.member.now()
      const run = job.advance(speculation)
      if (run !== undefined) this.chain.propose(job, run)
      if (job.phase !== 'open') this.closeOpen()

      const now = this.member.now()
      job.exclusive?.noteStatements(now - advanceBegan, now)
      if (now >= (this.sliceEnd ?? now)) return

      // A write that has proved slow waits for the lock.
      if (this.open === job && !this.mayWrite(job)) return this.wake()
    }
  }

  private begin(job: TransactionJob, speculation: Speculation): void {
    // A job that was aborted has left its change open. One that has had to wait may continue its own.
    if (!job.isOpenIn(speculation)) speculation.rollBackChange()

    this.waiting.shift()
    job.phase = 'open'
    this.open = job

    this.openSince = this.member.now()
    if (job instanceof GuestJob && job.needsLock) this.keepsLockUntil = this.openSince + this.member.electionTimeout / 2
    if (!(job instanceof InteractiveJob)) return

    this.turns.noteTransaction()
    this.alarm.at(this.openSince + this.parts.timeLimits.contended - job.openMs)
  }

  /** Called when the open job has made its run, or has ended without one. */
  private closeOpen(): void {
    const wasTransaction = this.open instanceof InteractiveJob
    this.open = undefined
    if (wasTransaction) this.letWritesPass()
  }

  /**
   * The single writes that wait now run before the next transaction. Later ones do not, so that it cannot starve. Nor
   * does one that would only wait for the leader, and so make this member pass the lock on.
   */
  private letWritesPass(): void {
    this.waiting.letWritesPass((job) => !this.followsForwardedJob(job))
  }

  // 3. The write lock

  private reviewTurn(): void {
    if (!this.lock.isHeld) return this.turns.end()
    if (this.turns.hasBegun) return

    this.turns.begin()
    this.letWritesPass()
  }

  /** While others wait, a member serves only the jobs that belong to its turn. */
  private get mustPassLockOn(): boolean {
    // The leader needs the lock for the jobs that it has got from this member.
    const hasRivals = this.lock.hasRivals || !this.forwarding.isIdle
    if (!this.turns.hasBegun || !hasRivals) return false
    if (this.open !== undefined || this.chain.isBroken || this.exclusiveLimit !== undefined) return false
    if (this.chain.isSendingParts) return false

    const job = this.next()
    return job === undefined || this.reliesOnLeader(job) || !this.turns.includesFirstJob
  }

  private reviewLock(now: number): void {
    const { lock } = this
    if (!this.canServe) return
    if (now < this.lockRetryAt) return this.alarm.at(this.lockRetryAt)
    if (this.mustPassLockOn) this.passLockOn()

    const job = this.open ?? this.next()
    const needsLock =
      job !== undefined &&
      (lock.isHeld || (!this.gathering.has(job) && !this.reliesOnLeader(job) && !this.mayWrite(job)))
    if (job?.isRunning === true && now < this.openSince + slowWriteMs) this.alarm.at(this.openSince + slowWriteMs)

    // Another member's write would make all the parts of a large run void.
    const protectsParts = this.chain.isSendingParts && !this.isAlone
    if (needsLock || protectsParts || this.exclusiveLimit !== undefined) return lock.request(this.termsFor(job, now))
    if (!this.isIdle) return

    this.slowMs = 0
    if (!lock.isInvolved) return

    // While the ticket has a time limit, the other members' reads overtake their writes.
    const keepsLockUntil = lock.hasTimeLimit ? -Infinity : this.keepsLockUntil
    const lingerEnd = Math.max(this.busyAt + lingerMs, keepsLockUntil)
    if (now < lingerEnd && lock.isHeld && !this.isClosing) this.alarm.at(lingerEnd)
    else lock.leave()
  }

  private termsFor(job: TransactionJob | undefined, now: number): LockTerms {
    const { timeLimits, machine } = this.parts

    // The reads of a guest's own member must go on waiting for it, and it ends soon.
    const isOwnStatement = job?.isRunning === true && !(job instanceof GuestJob)
    const isSlowWrite = isOwnStatement && job.openMs + now - this.openSince >= slowWriteMs
    const singleLimit = isSlowWrite ? (timeLimits.statement ?? Infinity) : 0
    const usualLimit = job instanceof InteractiveJob ? timeLimits.contended : singleLimit

    // A statement that was slow once may have cost the member its lock, and must not do so again and again. One
    // statement of exclusive work may take all of that work's time, but does not block the member if it has threads.
    const exclusiveMs = consecutiveRunsMax * (this.exclusiveLimit ?? 0)
    const mayBlock = machine.state.recorder?.pages?.hasThreads !== true || this.wasExclusiveInterrupted
    const silence = Math.max(consecutiveRunsMax * this.slowMs, mayBlock ? exclusiveMs : 0)

    return { limit: wholeMs(Math.max(usualLimit, exclusiveMs, silence)), silence: wholeMs(silence) }
  }

  /** Gives up the current ticket. If jobs are waiting, the member asks for another. */
  private passLockOn(): void {
    this.lock.passOn(this.chain.runs.at(-1)?.stamp)
    this.turns.end()
  }

  /** Lets others have the lock again. The ticket is given up, because its terms were meant for that work alone. */
  endExclusive(): void {
    const wasExclusive = this.exclusiveLimit !== undefined
    this.exclusiveLimit = undefined

    if (wasExclusive && this.lock.isHeld) this.member.enter(() => this.passLockOn())
    this.wake()
  }

  private lockLanded(failure: Failure | undefined): void {
    this.wake()
    if (failure === undefined) return

    this.lockRetryAt = this.member.now() + retryMs

    // For example, the disk is full. Waiting would not help.
    const isFinal = failure instanceof Rejected && !isRetryable(failure)
    if (isFinal) for (const job of this.waiting) if (job.phase === 'waiting') job.fail(failure)
  }

  // 4. Forwarding

  /** Whether the leader is going to get this waiting job, or has earlier ones for which it must wait. */
  private reliesOnLeader(job: TransactionJob): boolean {
    if (this.followsForwardedJob(job)) return true
    if (!this.mayForward) return false

    return job.isOrdered ? this.forwardableInOrder().length > 0 : this.forwarding.canForward(job)
  }

  private followsForwardedJob(job: TransactionJob): boolean {
    return job.isOrdered && this.forwarding.hasOrderedJobs
  }

  private get mayForward(): boolean {
    const { lock } = this
    if (lock.isHeld || this.open !== undefined || this.exclusiveLimit !== undefined) return false

    // If this member's turn with the lock comes before the leader's, forwarding would only delay a job.
    const isOwnTurnFirst = lock.isWanted && !lock.isBehind(this.member.status.leader)
    return !isOwnTurnFirst && this.canServe && this.forwarding.isWorthwhile
  }

  /** Returns the ordered jobs, or none if one of them needs the write lock. The others may then as well use it too. */
  private forwardableInOrder(): TransactionJob[] {
    const jobs: TransactionJob[] = []

    for (const job of this.waiting.foremost('ordered', forwardedMax)) {
      if (!this.forwarding.canForward(job)) return []
      jobs.push(job)
    }
    return jobs
  }

  private forwardIfDue(): void {
    const { forwarding } = this
    const mayForward = this.next() !== undefined && forwarding.hasRoom && this.mayForward

    const inOrder = mayForward ? this.nextOrderedBundle() : []
    const isDue = this.bundleStage === 'due'
    if (inOrder.length > 0 && isDue) this.forward(inOrder)

    this.bundleStage = inOrder.length > 0 && !isDue ? 'gathering' : 'none'
    if (this.bundleStage === 'gathering') this.member.requestTick()
    if (!mayForward) return

    for (const job of this.waiting.foremost('unorderedWrites', forwardedMax)) {
      const isReady = !this.isHeldBack(job) && forwarding.hasRoom
      if (isReady && forwarding.canForward(job)) this.forward([job])
    }
  }

  private nextOrderedBundle(): TransactionJob[] {
    const { chain, forwarding } = this
    if (!chain.isEmpty || chain.isBroken || forwarding.hasOrderedJobs) return []

    const jobs = this.forwardableInOrder()
    return jobs[0] === undefined || this.isHeldBack(jobs[0]) ? [] : jobs
  }

  private forward(jobs: readonly TransactionJob[]): void {
    this.forwarding.send(jobs, (job) => this.isHeldBack(job))
    this.waiting.remove((job) => job.phase === 'forwarded')

    // The first of the remaining jobs may need the lock.
    if (this.waiting.length > 0) this.wake()
  }
}

function wholeMs(milliseconds: number): number {
  return Math.min(Math.ceil(milliseconds), Number.MAX_SAFE_INTEGER)
}

function slowStatement(rolledBack: 'write' | 'transaction', timeLimit: number): Rejected {
  const subject = rolledBack === 'write' ? 'it' : 'one of its statements'
  const problem = `the ${rolledBack} was rolled back, because ${subject} had run for more than ${timeLimit} ms`
  return new Rejected(`${problem}: split it, or raise \`statementTimeLimit\``, { code: 'too-slow' })
}

export function closed(): Rejected {
  return new Rejected('this member is closing', { code: 'stopping' })
}
