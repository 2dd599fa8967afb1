import { Rejected } from '../../core/index.ts'
import { withResolvers } from '../../platform/with-resolvers.ts'
import type { Replica } from '../replica.ts'
import { replicaOf, type Replicated } from '../replicated.ts'
import { InteractiveJob, type InteractiveParts } from './interactive-job.ts'
import { SingleWrite, type Settlement } from './job.ts'
import { ReadOrder, type Hold } from './read-order.ts'
import { closed, Scheduler } from './scheduler.ts'
import type { OpenTransaction, TransactionSource } from './transaction-source.ts'

export interface TransactionsOptions {
  /** How long a transaction may be open, in milliseconds. */
  readonly timeLimit: number
  readonly reads: 'linearizable' | 'local'
}

/** How long `drain` waits. */
const drainMs = 3000

/** Finds a member's transactions, for an operator's writes. */
export const transactionsOf: WeakMap<Replica, Pick<TransactionSource<unknown, unknown>, 'write'>> = new WeakMap()

/** The entry point to one member's transactions. A member has at most one of these. */
export class Transactions<State, Change> implements TransactionSource<State, Change> {
  private readonly handle: Pick<Replicated<State, never, unknown>, 'read'>
  private readonly replica: Replica
  private readonly options: TransactionsOptions
  private readonly readOrder = new ReadOrder()
  private readonly scheduler: Scheduler
  private readonly jobParts: InteractiveParts
  private lastOrder = 0
  /** The reads and single writes that have no outcome yet. */
  private calls = 0
  /** Each is called when something may have changed, until it returns true. */
  private readonly watchers = new Set<() => boolean>()

  constructor(replicated: Replicated<State, never, unknown>, options: TransactionsOptions) {
    const replica = replicaOf(replicated)
    const { local: member, machine, clock, state, signals, transitions, proposer, events } = replica
    const { host, log, timeout } = replica.parts
    const { readOrder } = this
    this.handle = replicated
    this.replica = replica
    this.options = options
    transactionsOf.set(replica, this)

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
      timeLimit: options.timeLimit,
      advanced: () => this.review(),
    })
    this.scheduler = scheduler
    this.jobParts = {
      proposer,
      now: member.now,
      seed: () => host.seed(),
      enqueue: (job) => scheduler.add(job),
      wake: scheduler.wake,
      committing: (job) => readOrder.noteWrite(job),
    }

    // The scheduler does not run while the member has no jobs for it, or has stopped.
    for (const signal of [state.changed, signals.statusChanged, signals.healthChanged]) signal.on(() => this.review())
  }

  // Writes

  write<Result>(work: (change: Change) => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.checkNotClosing()

      const job = new SingleWrite(this.jobParts, ++this.lastOrder, work, (settlement) => {
        this.callEnded()
        if ('error' in settlement) reject(settlement.error)
        else resolve(settlement.result as Result)
      })

      this.calls++
      this.readOrder.noteWrite(job)
      job.submit()
    })
  }

  async begin(origin: Error): Promise<OpenTransaction<Change>> {
    this.checkNotClosing()

    const job = new InteractiveJob<Change>(this.jobParts, ++this.lastOrder, origin)
    job.submit()
    return job.begun
  }

  private checkNotClosing(): void {
    if (this.scheduler.isClosing) throw this.replica.local.refusal ?? closed()
  }

  private callEnded(): void {
    this.calls--
    if (this.scheduler.isClosing) this.review()
  }

  // Reads

  async read<Result>(select: (state: State) => Result): Promise<Result> {
    const hold = this.readOrder.hold(this.lastOrder)
    this.calls++

    try {
      const settlement = await this.readInOrder(select, hold)
      if ('error' in settlement) throw settlement.error
      return settlement.result as Result
    } finally {
      hold.isReleased = true
      if (this.lastOrder > hold.after) this.scheduler.wake()
      this.callEnded()
    }
  }

  private async readInOrder(select: (state: State) => unknown, hold: Hold): Promise<Settlement> {
    const { reads, machine } = this.replica
    const write = this.readOrder.earlierWrite
    if (write === undefined) return { result: await this.handle.read(select, { consistency: this.consistency }) }

    // A write in flight may have been committed long ago, and so says nothing about how recent the state is.
    const needsBarrier = write.phase === 'inFlight' && this.consistency === 'linearizable'
    const barrier = needsBarrier ? reads.untilLinearizable() : undefined

    const following = this.readOrder.follow(write, () => select(machine.state.storage.state as State), hold)
    this.review()
    const settlement = await following
    if (settlement !== undefined) return settlement

    const failure = await barrier
    if (failure !== undefined) throw failure
    return { result: await this.handle.read(select, { consistency: needsBarrier ? 'local' : this.consistency }) }
  }

  /** A migrator must not act on an old state, even if it has lost the lock in between. */
  private get consistency(): TransactionsOptions['reads'] {
    return this.scheduler.exclusiveLimit === undefined ? this.options.reads : 'linearizable'
  }

  private review(): void {
    const { readOrder, scheduler, replica } = this

    if (readOrder.hasWaiting) {
      // A local read needs no quorum, so it does not wait for writes that lack one.
      const isCutOff = !replica.events.isReady || replica.local.status.leader === undefined
      if (isCutOff && this.consistency === 'local') readOrder.overtakeAll()
      else if (scheduler.isObstructed) readOrder.overtakeWaiting(scheduler.chain.newest)
    }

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
   * Waits for the write lock for as long as that takes, and holds it until `work` has ended. Throws `Rejected` if
   * `work` takes longer than `timeLimit`, which also replaces the limit of each transaction.
   */
  async exclusively<Result>(timeLimit: number, work: () => Promise<Result>): Promise<Result> {
    const { scheduler } = this
    const { local: member } = this.replica
    scheduler.exclusiveLimit = timeLimit
    scheduler.wake()

    try {
      await this.until(() => scheduler.lock.isHeld || scheduler.isClosing)
      if (member.refusal !== undefined) throw member.refusal
      this.checkNotClosing()

      const tooSlow = (): Rejected => new Rejected(`it took longer than ${timeLimit} ms`, { code: 'too-slow' })
      return await this.within(timeLimit, work(), () => Promise.reject(tooSlow()))
    } finally {
      scheduler.endExclusive()
    }
  }

  /** Aborts the open transactions, and waits for a while until the other calls have ended and the lock is released. */
  async drain(): Promise<void> {
    const { scheduler } = this
    scheduler.isClosing = true
    scheduler.endExclusive()

    const drained = this.until(() => this.calls === 0 && scheduler.isIdle && !scheduler.lock.isInvolved)
    await this.within(drainMs, drained, async () => undefined)
  }

  /** Settles like the promise, or like `overdue` if the time is up first. */
  private async within<Result>(ms: number, promise: Promise<Result>, overdue: () => Promise<Result>): Promise<Result> {
    const late = withResolvers<Result>()
    const cancel = this.replica.parts.host.startTimer(ms, () => late.resolve(overdue()))

    try {
      return await Promise.race([promise, late.promise])
    } finally {
      cancel()
    }
  }
}
