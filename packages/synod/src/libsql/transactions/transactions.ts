import type { Eventual } from '../../platform/eventual.ts'
import { Malformed, Queue, Rejected, Unknown, type NodeId } from '../../core/index.ts'
import type { WaitMeter } from '../../platform/wait-meter.ts'
import { withResolvers } from '../../platform/with-resolvers.ts'
import { nameIn } from '../../replicate/base/names.ts'
import type { Replica } from '../../replicate/replica.ts'
import { replicaOf, type Replicated } from '../../replicate/replicated.ts'
import { ExclusiveWork } from './exclusive-work.ts'
import { decodeForwardingMessage, isForwardingMessage } from './forwarding-messages.ts'
import { receiveBundle } from './guests.ts'
import { InteractiveJob, type InteractiveParts } from './interactive-job.ts'
import { unordered, type Settlement, type TransactionJob } from './job.ts'
import { QuickWrites } from './quick-writes.ts'
import { ReadOrder, type Hold } from './read-order.ts'
import { ReadPacing } from './read-pacing.ts'
import { closed, Scheduler, type TimeLimits } from './scheduler.ts'
import { SingleWrite } from './single-write.ts'
import { StallWatch } from './stall-watch.ts'
import { isSlow, type GuestWrites, type WriteTransaction } from './transaction-source.ts'
import type { TransactionSource, WriteOptions } from './transaction-source.ts'
import { WriteGroup } from './write-group.ts'

export interface TransactionsOptions<State = unknown, Change = unknown> {
  readonly timeLimits: TimeLimits
  readonly reads: 'linearizable' | 'local'
  /** Without this, the member returns all writes that others forward to it. */
  readonly guestWrites?: GuestWrites<State, Change>
}

/** Work is `interrupted` if another member's write has made it fail, or one of its calls. */
type ExclusiveOutcome = { readonly type: 'completed' } | { readonly type: 'interrupted'; readonly error: unknown }

/** Gets the outcome of a write. */
type Conclude = (settlement: Settlement) => void

/** How long `drain` waits. */
export const drainMs = 3000

/** The entry point to one member's transactions. A member has at most one of these. */
export class Transactions<State, Change> implements TransactionSource<State, Change> {
  private readonly handle: Pick<Replicated<State, never, unknown>, 'readState'>
  private readonly replica: Replica
  private readonly options: TransactionsOptions<State, Change>
  private readonly readOrder = new ReadOrder()
  private readonly scheduler: Scheduler
  private readonly jobParts: InteractiveParts
  private readonly readPacing: ReadPacing
  private readonly stallWatch: StallWatch
  /** Set while the work of `exclusively` runs. */
  private exclusive: ExclusiveWork | undefined
  private lastOrder = 0
  /** The group that an ordered write may join, unless another call has come after it. */
  private lastGroup: { readonly key: unknown; readonly group: WriteGroup<State, Change> } | undefined
  /** The groups that the writes of other processes may join, by their key. */
  private readonly remoteGroups = new Map<string, WriteGroup<State, Change>>()
  /** The ordered jobs outside shared groups, from the oldest that has not ended. They may change their connection's state. */
  private readonly unshared = new Queue<TransactionJob>()
  /** The reads and single writes that have no outcome yet. */
  private calls = 0
  /** Each is called when something may have changed, until it returns true. */
  private readonly watchers = new Set<() => boolean>()

  constructor(replicated: Replicated<State, never, unknown>, options: TransactionsOptions<State, Change>) {
    const replica = replicaOf(replicated)
    const { local: member, machine, clock, state, signals, transitions, proposer, events } = replica
    const { host, log, timeout } = replica.parts
    const { readOrder } = this
    this.handle = replicated
    this.replica = replica
    this.options = options

    const scheduler = new Scheduler({
      member,
      machine,
      host,
      clock,
      state,
      signals,
      transitions,
      readOrder,
      log,
      timeout,
      isReady: () => events.isReady,
      timeLimits: options.timeLimits,
      advanced: () => this.review(),
    })
    this.scheduler = scheduler
    this.stallWatch = new StallWatch({
      member,
      machine: machine.state,
      scheduler,
      exclusive: () => (scheduler.exclusiveLimit === undefined ? undefined : this.exclusive),
      transactionLimit: options.timeLimits.contended,
      log,
    })
    this.jobParts = {
      proposer,
      quickWrites: new QuickWrites(member.now),
      now: member.now,
      seed: () => host.seed(),
      hasQuorum: () => scheduler.hasQuorum,
      refusal: () => member.refusal,
      enqueue: (job) => scheduler.add(job),
      wake: scheduler.wake,
      assess: (plan) => (scheduler.canServe ? machine.inspect((current) => plan.assess(current as never)) : undefined),
      committing: (job) => readOrder.noteWrite(job),
    }
    this.readPacing = new ReadPacing({ member, state, signals, isLockInUse: () => scheduler.isObstructed })

    // The scheduler does not run while the member has no jobs for it, or has stopped.
    for (const signal of [state.changed, signals.statusChanged, signals.healthChanged]) signal.on(() => this.review())

    signals.concluded.on(({ call, outcome }) => scheduler.forwarding.concluded(call, outcome))
    signals.received.on(({ from, bytes }) => isForwardingMessage(bytes) && this.received(from, bytes))
  }

  /** The leader may put off telling a follower of commits, but that of a forwarded write has a caller who waits. */
  private readonly tellSoon = (origin: NodeId): void => {
    const { local: member } = this.replica
    queueMicrotask(() => member.enter(() => member.sendNewsNow(origin)))
  }

  private received(from: NodeId, bytes: Uint8Array): void {
    const { scheduler, jobParts, options } = this
    const { local: member, parts } = this.replica
    const isOpen = (): boolean => !scheduler.isClosing && scheduler.exclusiveLimit === undefined

    try {
      const message = decodeForwardingMessage(bytes)
      if (message.type === 'returned') scheduler.forwarding.returned(message.call)
      else
        receiveBundle(
          { member, jobParts, writesOf: options.guestWrites, isOpen, applied: this.tellSoon },
          from,
          message,
        )
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      parts.log.warn('dropped a message about writes that cannot be read', { from: nameIn(from), why: error.message })
    }
  }

  /**
   * For callers in other processes. They await each of their calls, so their reads need not wait for the member's
   * writes, no read waits for theirs, and their jobs are `unordered`.
   */
  readonly remote: TransactionSource<State, Change> = {
    read: (select) => this.readUnordered(select),
    write: (work, options = {}) => this.call((conclude) => this.submitRemoteWrite(work, options, conclude)),
    begin: (origin) => this.submitTransaction(this.jobParts, origin, unordered),
  }

  // Writes

  write<Result>(
    work: (change: Change) => Eventual<Result>,
    options: WriteOptions<State, Change> = {},
  ): Promise<Result> {
    return this.call((conclude) => this.submitWrite(this.jobParts, work, options, conclude))
  }

  /** Whether the parts of a large transaction are on their way. A simulation aims its faults at that time. */
  get isSendingParts(): boolean {
    return this.scheduler.chain.isSendingParts
  }

  /** Ends the open transaction, or the write that is running, with this reason. The rest of its group starts again. */
  stopOpenJob(reason: Rejected): void {
    this.replica.local.enter(() => this.scheduler.stopOpen(reason))
    this.scheduler.wake()
  }

  /** See `Scheduler`. */
  get openJob(): Scheduler['openJob'] {
    return this.scheduler.openJob
  }

  /** Measures the writes and transactions that wait for their turn. */
  get lockQueue(): WaitMeter {
    return this.scheduler.queueMeter
  }

  /** Counts a write as a call, until `submit` has got its outcome. */
  private call<Result>(submit: (conclude: Conclude) => void): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.checkNotClosing()

      submit((settlement) => {
        this.callEnded()
        if ('error' in settlement) reject(settlement.error)
        else resolve(settlement.result as Result)
      })
      this.calls++
    })
  }

  private submitWrite(
    parts: InteractiveParts,
    work: (change: Change) => unknown,
    { needsLock = false, plan, groupable }: WriteOptions<State, Change>,
    conclude: Conclude,
  ): void {
    // A connection's state is known only once its earlier calls have ended, so the write cannot be assessed before that.
    const mayShare = groupable?.sharedKey !== undefined && !this.hasUnsharedJobs
    const isShared = mayShare && plan !== undefined && parts.assess(plan) === 'portable'
    const key = isShared ? groupable.sharedKey : groupable?.ownKey

    if (groupable === undefined || key === undefined) {
      const job = new SingleWrite(parts, ++this.lastOrder, { work, needsLock, plan }, conclude)
      this.unshared.push(job)
      return submitJob(parts, job)
    }

    const { lastGroup } = this
    const isLastCall = lastGroup?.group.job.order === this.lastOrder
    if (isLastCall && lastGroup.key === key && lastGroup.group.canTake(groupable))
      return lastGroup.group.add(groupable, conclude)

    const group = new WriteGroup(parts, ++this.lastOrder, groupable)
    group.add(groupable, conclude)
    this.lastGroup = { key, group }

    if (!isShared) this.unshared.push(group.job)
    submitJob(parts, group.job)
  }

  private submitRemoteWrite(
    work: (change: Change) => unknown,
    { needsLock = false, plan, groupable }: WriteOptions<State, Change>,
    conclude: Conclude,
  ): void {
    const parts = this.jobParts
    const submitAlone = (): void => new SingleWrite(parts, unordered, { work, needsLock, plan }, conclude).submit()
    if (groupable?.sharedKey === undefined || plan === undefined) return submitAlone()

    const kind = parts.assess(plan)
    if (kind === undefined || isSlow(kind)) return submitAlone()

    // One write that is not portable would keep its whole group from being forwarded.
    const key = `${groupable.sharedKey} ${kind}`
    const last = this.remoteGroups.get(key)
    const group = last?.canTake(groupable) === true ? last : new WriteGroup(parts, unordered, groupable)

    group.add(groupable, (settlement) => {
      // The group has the results, which may be large.
      if (this.remoteGroups.get(key) === group) this.remoteGroups.delete(key)

      if (group.size > 1 && isUndone(settlement)) submitAlone()
      else conclude(settlement)
    })
    if (group === last) return

    this.remoteGroups.set(key, group)
    group.job.submit()
  }

  private get hasUnsharedJobs(): boolean {
    this.dropEndedJobs()
    return this.unshared.length > 0
  }

  private dropEndedJobs(): void {
    while (this.unshared.first?.phase === 'ended') this.unshared.shift()
  }

  /**
   * Exclusive work would not see this write, so the write waits for it, as the program's other calls do. It counts as
   * slow, because a migration may copy a large table, and the program's reads do not wait for it. Aborting the signal
   * stops it, unless it has already run.
   */
  async writeForOperator<Result>(work: (change: Change) => Eventual<Result>, signal?: AbortSignal): Promise<Result> {
    const isAllowed = (): boolean => this.scheduler.exclusiveLimit === undefined
    while (!isAllowed() && this.replica.local.refusal === undefined) await this.until(isAllowed)

    const isWithdrawn = (): boolean => signal?.aborted === true
    const workIfWanted = (change: Change): Eventual<Result> => {
      if (isWithdrawn()) throw new Rejected('the write was stopped, because its caller has gone', { code: 'aborted' })
      return work(change)
    }
    return this.remote.write(workIfWanted, { plan: { assess: () => 'slow', isWithdrawn } })
  }

  begin(origin: Error): Promise<WriteTransaction<Change>> {
    return this.submitTransaction(this.jobParts, origin, ++this.lastOrder)
  }

  private async submitTransaction(
    parts: InteractiveParts,
    origin: Error,
    order: number,
  ): Promise<WriteTransaction<Change>> {
    this.checkNotClosing()

    const job = new InteractiveJob<Change>(parts, order, origin)
    if (job.isOrdered) this.unshared.push(job)

    job.submit()
    return job.begun
  }

  private checkNotClosing(): void {
    if (this.scheduler.isClosing) throw this.replica.local.refusal ?? closed()
  }

  private callEnded(): void {
    this.calls--
    if (this.watchers.size > 0) this.review()
  }

  // Reads

  async read<Result>(select: (state: State) => Result): Promise<Result> {
    const hold = this.readOrder.hold(this.lastOrder)
    this.lastGroup = undefined
    this.calls++

    try {
      const settlement = await this.readInOrder(select, hold)
      if ('error' in settlement) throw settlement.error
      return settlement.result as Result
    } finally {
      hold.isReleased = true
      hold.isFinished = true
      if (this.lastOrder > hold.after) this.scheduler.wake()
      this.callEnded()
    }
  }

  private async readUnordered<Result>(select: (state: State) => Result): Promise<Result> {
    const selectUnlessDelayed = (state: State): { readonly result: Result } | { readonly delay: Promise<void> } => {
      const delay = this.readPacing.delay()
      return delay === undefined ? { result: select(state) } : { delay }
    }

    this.calls++
    try {
      const selected = await this.handle.readState(selectUnlessDelayed, { consistency: this.consistency })
      if ('result' in selected) return selected.result

      // The state was recent enough already.
      await selected.delay
      return await this.handle.readState(select, { consistency: 'local' })
    } finally {
      this.callEnded()
    }
  }

  private async readInOrder(select: (state: State) => unknown, hold: Hold): Promise<Settlement> {
    const { reads, machine } = this.replica
    const write = this.readOrder.earlierWrite
    if (write === undefined) return { result: await this.handle.readState(select, { consistency: this.consistency }) }

    // A write in flight may have been committed long ago, and so says nothing about how recent the state is.
    const hasLeft = write.phase === 'inFlight' || write.forwardings > 0
    const needsBarrier = hasLeft && this.consistency === 'linearizable'
    const barrier = needsBarrier ? reads.untilLinearizable() : undefined

    const following = this.readOrder.follow(write, () => select(machine.state.storage.state as State), hold)
    this.review()
    const settlement = await following
    if (settlement !== undefined) return settlement

    const failure = await barrier
    if (failure !== undefined) throw failure

    // If the read has overtaken the write, that may be applied meanwhile, and the later writes with it.
    const selectInOrder = (state: State): Settlement => {
      write.announceIfApplied(machine.state)
      return hold.settlement ?? { result: select(state) }
    }
    return this.handle.readState(selectInOrder, { consistency: needsBarrier ? 'local' : this.consistency })
  }

  /**
   * Exclusive work needs no quorum to read, which its own migration may have blocked. It began on a recent state, and if
   * this member has missed a later write, none of the work's own is applied.
   */
  private get consistency(): TransactionsOptions['reads'] {
    if (this.exclusive !== undefined) return 'local'

    // A new member has no state until a quorum has chosen the machine's version.
    return this.replica.machine.state.version === 0 ? 'linearizable' : this.options.reads
  }

  private review(): void {
    const { readOrder, scheduler, replica } = this

    if (readOrder.hasWaiting) {
      // A local read needs no quorum, so it does not wait for writes that lack one.
      const isCutOff = !replica.events.isReady || replica.local.status.leader === undefined
      const mayOvertake = this.options.reads === 'local' && this.exclusive === undefined
      if (isCutOff && mayOvertake) readOrder.overtakeAll()
      else if (scheduler.isObstructed) readOrder.overtakeWaiting(scheduler.chain)
    }

    this.dropEndedJobs()
    this.stallWatch.review()
    for (const isDone of this.watchers) if (isDone()) this.watchers.delete(isDone)
  }

  /** Resolves once the condition holds, or the member has stopped. */
  private until(condition: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = (): boolean => {
        const isDone = condition() || this.replica.local.refusal !== undefined
        if (isDone) resolve()
        return isDone
      }
      if (!check()) this.watchers.add(check)
    })
  }

  // Holding the lock, and closing

  /**
   * Waits for the write lock for as long as that takes, and holds it until `work` has ended. The caller must hold back
   * the member's other calls meanwhile. Throws the error of `work`, or `Rejected` if it takes longer than `timeLimit`,
   * which is the only limit on its transactions.
   *
   * No write through `source` is applied after another member's write.
   */
  async exclusively(
    timeLimit: number,
    work: (source: TransactionSource<State, Change>) => Promise<unknown>,
  ): Promise<ExclusiveOutcome> {
    const { scheduler } = this
    const { local: member, machine } = this.replica
    scheduler.exclusiveLimit = timeLimit
    scheduler.wake()

    try {
      await this.until(() => (scheduler.lock.isHeld && this.isQuiet) || scheduler.isClosing)
      if (member.refusal !== undefined) throw member.refusal
      this.checkNotClosing()

      const exclusive = new ExclusiveWork(timeLimit, machine.state.stamp, member.now())
      this.exclusive = exclusive
      this.stallWatch.review()
      void this.releaseIfOvertaken(exclusive)

      // The deadline may move while the work runs.
      const running = this.runExclusive(exclusive, work)
      do {
        const outcome = await this.within(exclusive.deadline - member.now(), running)
        scheduler.wasExclusiveInterrupted ||= outcome?.type === 'interrupted'
        if (outcome !== undefined) return outcome
      } while (member.now() < exclusive.deadline)

      throw exclusive.tooSlow()
    } finally {
      this.exclusive?.end()
      this.exclusive = undefined
      scheduler.endExclusive()
    }
  }

  /** Work that can no longer write must not keep the others from writing while its program comes to an end. */
  private async releaseIfOvertaken(exclusive: ExclusiveWork): Promise<void> {
    const isRunning = (): boolean => this.exclusive === exclusive

    await this.until(() => !isRunning() || !exclusive.hasSeen(this.replica.machine.state.stamp))
    if (isRunning()) this.scheduler.endExclusive()
  }

  private get isQuiet(): boolean {
    return this.calls === 0 && this.scheduler.isIdle
  }

  private async runExclusive(
    exclusive: ExclusiveWork,
    work: (source: TransactionSource<State, Change>) => Promise<unknown>,
  ): Promise<ExclusiveOutcome> {
    try {
      await work(this.sourceFor(exclusive))
    } catch (error) {
      // The other member's write may be what has made it fail.
      exclusive.checkState(this.replica.machine.state.stamp)
      if (exclusive.isOvertaken) return { type: 'interrupted', error }
      throw error
    }

    // A migrator may ignore the error of a call.
    if (exclusive.refusal !== undefined) return { type: 'interrupted', error: exclusive.refusal }

    exclusive.isCompleted = true
    return { type: 'completed' }
  }

  private sourceFor(exclusive: ExclusiveWork): TransactionSource<State, Change> {
    const parts = { ...this.jobParts, exclusive }

    const enter = <Result>(call: () => Promise<Result>): Promise<Result> => {
      exclusive.noteActivity()
      return exclusive.refusal === undefined ? call() : Promise.reject(exclusive.refusal)
    }
    return {
      read: (select) => enter(() => this.read(select)),
      write: (work) => enter(() => this.call((conclude) => this.submitWrite(parts, work, {}, conclude))),
      begin: (origin) => enter(() => this.submitTransaction(parts, origin, ++this.lastOrder)),
    }
  }

  /** Aborts the open transactions, and waits for a while until the other calls have ended and the lock is released. */
  async drain(): Promise<void> {
    const { scheduler } = this
    scheduler.isClosing = true
    scheduler.endExclusive()

    const drained = this.until(() => this.isQuiet && !scheduler.lock.isInvolved)
    await this.within(drainMs, drained)
  }

  /** Settles like the promise, or resolves with undefined if the time is up first. */
  private async within<Result>(ms: number, promise: Promise<Result>): Promise<Result | undefined> {
    const late = withResolvers<undefined>()
    const cancel = this.replica.parts.host.startTimer(Math.max(0, Math.ceil(ms)), () => late.resolve(undefined))

    try {
      return await Promise.race([promise, late.promise])
    } finally {
      cancel()
    }
  }
}

function submitJob<Change>(parts: InteractiveParts, job: SingleWrite<Change>): void {
  parts.committing(job)
  job.submit()
}

/**
 * Whether the storage has certainly undone a job, as for a full disk. In a group, the cause may lie in another caller's
 * write, so each gets its own outcome only by itself.
 */
function isUndone(settlement: Settlement): boolean {
  return 'error' in settlement && !(settlement.error instanceof Rejected || settlement.error instanceof Unknown)
}
